package synod;

import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Keeps an instance registered, also in later sessions. */
public final class Registration implements AutoCloseable {
    /** Says whether the ensemble has the registration's record. */
    public enum State {
        /** The record is missing or may have expired, and the client keeps trying. */
        PENDING,
        /** This process owns the record. */
        REGISTERED,
        /** Another process with the same address and port owns it. */
        STANDBY,
        /** It was closed, removed or taken over. */
        ENDED
    }

    private final Core core;
    private final Publisher publisher;
    private final Observations seen;
    private final Notice<Void> drained;
    private final Notice<SynodException> ended;

    Registration(Core core, Publisher publisher) {
        this.core = core;
        this.publisher = publisher;
        seen = publisher.seen;
        drained = new Notice<>(
                core, "wait", publisher.name(), scope -> scope.until(publisher.changed, this::getsNoTraffic));
        ended = new Notice<>(
                core, "wait", publisher.name(), scope -> scope.await(publisher.changed, () -> publisher.ended));
    }

    private <T> Operation<T> call(String name, Function<Scope, Step<T>> body) {
        return new Operation<>(core, name, core.read(publisher::name), body);
    }

    /** Returns the instance, with its defaults and its current health. */
    public Instance instance() {
        return core.read(() -> publisher.wanted().instance);
    }

    /** Returns the current state, without a request. */
    public State state() {
        return core.read(() -> {
            if (publisher.ended != null) {
                return State.ENDED;
            }
            if (core.refusal != null || seen.dismissal != null || seen.owner == 0) {
                return State.PENDING;
            }
            return seen.isStandby
                    ? State.STANDBY
                    : isOwner() && core.sessions.current.isSafe() ? State.REGISTERED : State.PENDING;
        });
    }

    private boolean isOwner() {
        return core.sessions.current != null && seen.owner != 0 && core.sessions.current.id == seen.owner;
    }

    /** Returns why the registration is pending or has ended, or why its record may be out of date. */
    public Optional<SynodException> problem() {
        return core.read(() -> {
            SynodException expiry = isOwner() && !core.sessions.current.isSafe() ? ErrorCode.NOT_RENEWED.error() : null;
            return Stream.of(publisher.ended, core.problem(), publisher.failure, expiry)
                    .filter(Objects::nonNull)
                    .findFirst();
        });
    }

    private Operation<Void> updateCall(UnaryOperator<Instance> edit) {
        Instance before = core.read(() -> seen.instance);
        Instance after = edit.apply(before);
        return call("update", scope -> apply(scope, edit, before, after));
    }

    private Step<Void> apply(Scope scope, UnaryOperator<Instance> edit, Instance before, Instance after) {
        Instance current = seen.instance;
        if (current != before) {
            return scope.offload(() -> edit.apply(current)).then(again -> apply(scope, edit, current, again));
        }
        publisher.setInstance(after);
        long number = publisher.edits;
        return scope.until(publisher.changed, () -> {
            SynodException error = publisher.published < number ? publisher.ended : publisher.publishError;
            if (seen.hasLeftToOthers(error)) {
                return true;
            }
            SynodException.throwIfAny(error);
            return publisher.published >= number;
        });
    }

    /**
     * Changes the instance, except for its ID, and waits until that is published. If the write fails or the wait ends, a
     * valid change is still published when that becomes possible. A standby keeps it for when it takes the instance back.
     *
     * @param edit runs again if another update comes in between
     */
    public void update(UnaryOperator<Instance> edit) {
        updateCall(edit).join();
    }

    /** Like {@link #update}, as a future. */
    public CompletableFuture<Void> updateAsync(UnaryOperator<Instance> edit) {
        return updateCall(edit).future();
    }

    /**
     * Sets the health to DRAINING, so that lookups stop returning the instance. That is permanent, unlike CRITICAL. If
     * another process stands by, that takes the instance instead, for which this waits up to a second. Without {@link
     * RegisterOption#shared}, this registration then ends with TAKEN_OVER.
     */
    public void drain() {
        update(instance -> instance.withHealth(Health.DRAINING));
    }

    /** Like {@link #drain}, as a future. */
    public CompletableFuture<Void> drainAsync() {
        return updateAsync(instance -> instance.withHealth(Health.DRAINING));
    }

    private boolean getsNoTraffic() {
        return seen.isSelfDrained || seen.isOperatorDrained || publisher.ended != null;
    }

    /**
     * Waits until the instance gets no new traffic: an operator or drain() has drained it, or it has ended. Closing
     * ends an operator's drain, so a program that exits now gets traffic again after a restart. If an operator ends the
     * drain, later calls wait again.
     */
    public void awaitDrained() {
        drained.await(Clock.NEVER);
    }

    /** Like {@link #awaitDrained}, as a future. */
    public CompletableFuture<Void> whenDrained() {
        return drained.future();
    }

    /** Returns a future that completes with TAKEN_OVER, REMOVED or CLOSED. Other failures are retried. */
    public CompletableFuture<SynodException> whenEnded() {
        return ended.future();
    }

    private Operation<Void> closeCall() {
        return call("deregister", scope -> {
            publisher.leave();
            return scope.until(publisher.changed, () -> publisher.ended != null)
                    .then(done -> {
                        Call removal = publisher.removal;
                        return removal == null
                                ? Step.<Void>of(null)
                                : scope.limit(removal.session.remaining())
                                        .confirm(removal)
                                        .discard();
                    })
                    .ignore(ErrorCode.NOT_FOUND, ErrorCode.CONFLICT, ErrorCode.SESSION_ENDED, ErrorCode.CLOSED);
        });
    }

    /**
     * Ends the registration and removes the instance, unless another client has taken it over. If another process may
     * stand by, it first waits up to a second for that to take the instance. Like {@link Lock#close}, it takes effect on
     * an interrupted thread, and goes on in the background after TIMEOUT.
     */
    @Override
    public void close() {
        closeCall().joinCleanup();
    }

    /** Like {@link #close}. Cancelling the future ends only the wait. */
    public CompletableFuture<Void> closeAsync() {
        return closeCall().future();
    }
}
