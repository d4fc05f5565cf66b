package synod;

import static synod.Clock.SECOND;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** The life of a registration: it reconciles the record whenever either may have changed, and removes it in the end. */
final class Publisher {
    static final long HANDOVER_LIMIT = SECOND; // for which a departing owner waits for a standby

    private static final int RESERVE = 100; // bytes for a longer state, and for the field "sharing"

    final String servicePath;
    final Observations seen;
    final Signal changed;
    /** How many changes of the instance were made, and how many of them were attempted with a definite result. */
    long edits;

    long published;
    SynodException publishError;
    /** Of the latest attempt. */
    SynodException failure;
    /** Why the registration has ended, or null. */
    SynodException ended;
    /** The write that removes the record, or null. */
    Call removal;

    private final Core core;
    private final Scope life;
    private final List<Checker> checkers = new ArrayList<>();
    private final Backoff retries = new Backoff();
    /** Null until the address is known. */
    private Reconciler reconciler;

    private Timers.Timer retryTimer;
    private boolean isDirty;
    private boolean isLeaving;

    Publisher(Core core, String service, Instance instance, List<RegisterOption> options) {
        core.checkOpen();
        this.core = core;
        servicePath = Text.servicePath(service);
        boolean mayStandBy = !options.contains(RegisterOption.withoutStandby());
        boolean isWorker = options.contains(RegisterOption.shared());
        ErrorCode.BAD_ARGUMENT.require(mayStandBy || !isWorker, "shared and withoutStandby exclude each other");
        seen = new Observations(mayStandBy, isWorker);
        changed = new Signal(core);
        for (RegisterOption option : options) {
            if (option instanceof Check check) {
                checkers.add(new Checker(core, check, "check-" + (checkers.size() + 1), Health.STARTING, this));
            }
        }
        if (checkers.size() > Checker.MAX_CHECKS) {
            throw ErrorCode.BAD_ARGUMENT.error("an instance has at most " + Checker.MAX_CHECKS + " checks");
        }
        setInstance(instance);
        life = new Scope(core);
    }

    String name() {
        return reconciler == null ? servicePath : reconciler.path;
    }

    InstanceRecord wanted() {
        return seen.wanted(checkers);
    }

    void wake() {
        isDirty = true;
        changed.fire();
    }

    void setInstance(Instance instance) {
        if (reconciler != null) {
            instance.validate();
        } else { // claimPath() checks it again
            (instance.lacksAddress() ? instance.withAddress("pending") : instance)
                    .withDefaultId()
                    .validate();
        }
        if (reconciler != null && !instance.id().equals(seen.instance.id())) {
            throw ErrorCode.BAD_ARGUMENT.error("the ID cannot change");
        }
        if (new InstanceRecord(instance).encode().length > Json.MAX_BYTES - RESERVE) {
            throw ErrorCode.TOO_LARGE.error("the record of an instance has at most 64 KiB");
        }
        seen.instance = instance;
        seen.isSelfDrained |= instance.health() == Health.DRAINING;
        edits++;
        wake();
    }

    /** Completes the address and the ID, unless that has been done. */
    private Step<Void> claimPath(Scope scope) {
        if (reconciler != null) {
            return Step.of(null);
        }
        Step<String> address =
                seen.instance.lacksAddress() ? LocalAddress.find(core, scope, seen.instance.address()) : Step.of("");
        return address.map(found -> {
            Instance instance =
                    (seen.instance.lacksAddress() ? seen.instance.withAddress(found) : seen.instance).withDefaultId();
            String path = servicePath + "/" + instance.id();
            if (core.publishers.containsKey(path)) {
                throw ErrorCode.EXISTS.error("this client has already registered " + instance.id());
            }
            boolean isDerived = seen.instance.lacksAddress();
            setInstance(instance);
            if (isDerived) {
                AddressCheck.start(core, this, checkers);
            }
            reconciler = new Reconciler(core, this, path);
            core.publishers.put(path, this);
            return null;
        });
    }

    Step<Void> start(Scope scope, boolean isBackground) {
        Step<Void> first =
                !isBackground ? publish(scope) : seen.instance.lacksAddress() ? Step.of(null) : claimPath(scope);
        return first.<Void>map(done -> {
                    core.checkOpen();
                    checkers.forEach(Checker::start);
                    run();
                    return null;
                })
                .onFailure(this::end);
    }

    /** Brings the record up to date, and notes the result for the application. */
    private Step<Void> publish(Scope scope) {
        long[] attempted = {edits};
        return claimPath(scope)
                .then(claimed -> {
                    attempted[0] = edits;
                    return reconciler.converge(scope);
                })
                .handle((done, error) -> {
                    failure = error;
                    if (!SynodException.isOutage(error) && !scope.isCancelled()) {
                        published = attempted[0];
                        publishError = error;
                        changed.fire();
                    }
                    return error == null ? Step.of(null) : Step.failed(error);
                });
    }

    private void run() {
        if (life.isCancelled() || core.isClosed) {
            leave();
            return;
        }
        isDirty = false;
        core.timers.cancel(retryTimer);
        publish(life).onDone((done, error) -> {
            if (life.isCancelled() || core.isClosed) {
                run();
            } else if (SynodException.has(error, ErrorCode.TAKEN_OVER, ErrorCode.REMOVED)) {
                if (!seen.hasLeftToOthers(error)) {
                    core.threads.warn(error.named("publish", name()).getMessage());
                }
                end(error);
            } else {
                runAgain(error);
            }
        });
    }

    private void runAgain(SynodException error) {
        if (error == null) {
            retries.reset();
        } else {
            retryTimer = core.timers.at(
                    Clock.now() + retries.after(error.named("publish", name()), core.threads), this::wake);
        }
        // Without the permission to watch, this becomes polling.
        Step<Void> pause = reconciler != null && reconciler.rewatch() ? life.sleep(SECOND) : Step.of(null);
        pause.then(slept -> life.until(changed, () -> isDirty)).onDone((woken, cancelled) -> run());
    }

    boolean mayHaveStandby() {
        return (seen.isShared || seen.isWorker) && reconciler.hasWritten();
    }

    /** Offers the record to a standby, which would take an unannounced deletion for an operator's, and then ends. */
    void leave() {
        if (isLeaving || ended != null) {
            return;
        }
        isLeaving = true;
        stopWork();
        // The offer is no larger than the record, so that a quota cannot refuse it.
        InstanceRecord offer = wanted();
        offer.failures.clear();
        offer.sharing.remove(InstanceRecord.Sharing.STANDBY);
        offer.sharing.add(InstanceRecord.Sharing.LEAVING);
        Call call = seen.isShared || seen.isWorker
                ? submitIfOwner(isOwner -> Op.set(name(), offer.encode(), isOwner))
                : null;
        Scope scope = new Scope(core).limit(HANDOVER_LIMIT);
        scope.until(changed, () -> call == null || !seen.isShared || seen.owner != call.session.id)
                .onDone((done, timeout) -> {
                    scope.close();
                    end(ErrorCode.CLOSED.error());
                });
    }

    private void stopWork() {
        life.cancel(ErrorCode.CLOSED.error());
        core.timers.cancel(retryTimer);
        checkers.forEach(Checker::stop);
    }

    /** Removes the record if the current session owns it. That of an expired session goes by itself. */
    void end(SynodException reason) {
        if (ended == null) {
            ended = reason;
            stopWork();
            if (reconciler != null) {
                reconciler.stop();
                core.publishers.remove(name());
            }
            removal = submitIfOwner(isOwner -> Op.delete(name(), isOwner));
            changed.fire();
            core.changed.fire();
        }
    }

    /** Submits a write that is never given up. Returns null if the current session cannot own the record. */
    private Call submitIfOwner(Function<Condition, Op> write) {
        SessionState session = core.sessions.current;
        if (session == null || !seen.sessions.contains(session.id) || core.isClosed) {
            return null;
        }
        Op op = write.apply(Condition.compare("", Condition.Field.OWNER, Condition.Relation.EQUAL, session.id));
        return core.requests.submit(Call.write(op.number, op.body(), session).asCleanup());
    }
}
