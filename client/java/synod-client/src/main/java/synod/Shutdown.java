package synod;

import static synod.Clock.SECOND;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Closes a client. It tells the guarded work to stop and waits for it, while the client stays usable. Then it closes the
 * session, unless work is still running: the session then expires, so that the lock delay applies.
 */
final class Shutdown {
    private static final long CONFIRM_TIMEOUT = 2 * SECOND;

    /** Completes with the error or null, with the lock held. So it must have no stage of the application. */
    final CompletableFuture<SynodException> done = new CompletableFuture<>();

    private final Core core;
    private boolean hasBegun;

    Shutdown(Core core) {
        this.core = core;
    }

    boolean hasBegun() {
        return hasBegun;
    }

    /** Throws CLOSED unless a lock or a term may still be granted. */
    void checkNotBegun() {
        core.checkOpen();
        ErrorCode.CLOSED.require(!hasBegun, "");
    }

    /** Reports whether this is the first call. */
    boolean begin() {
        if (hasBegun) {
            return false;
        }
        hasBegun = true;
        stopWork()
                .then(stopped -> awaitLateItems())
                .then(returned -> core.works.isEmpty() ? closeSession() : leaveSession())
                .onDone((closed, error) -> {
                    core.stop();
                    done.complete(error);
                });
        return true;
    }

    /** Waits while any work is within the time that it would have if the client were cut off. */
    private Step<Void> stopWork() {
        SynodException closed = ErrorCode.CLOSED.error();
        List.copyOf(core.lockWaits).forEach(scope -> scope.cancel(closed));
        core.works.forEach(work -> work.stop(closed));
        if (core.works.isEmpty()) {
            return Step.of(null);
        }
        releaseUnusedLocks();
        long began = Clock.now();
        core.works.forEach(work -> core.timers.at(began + work.grace(), core.changed::fire));
        return new Scope(core)
                .until(core.changed, () -> core.works.stream().allMatch(work -> Clock.now() >= began + work.grace()));
    }

    /** Lets a TAKE that was given up put its item back. The response to a filler follows its own. */
    private Step<Void> awaitLateItems() {
        SessionState session = core.sessions.current;
        if (session == null || session.numbered.stream().noneMatch(call -> call.isFinished && call.onLate != null)) {
            return Step.of(null);
        }
        Call filler = core.requests.submit(Call.write(Call.FILLER.number, Call.FILLER.body(), session));
        return new Scope(core).limit(CONFIRM_TIMEOUT).confirm(filler).handle((response, expected) -> Step.of(null));
    }

    /** A plain lock that the thread of running work has acquired counts as part of that work. */
    private void releaseUnusedLocks() {
        SynodException closed = ErrorCode.CLOSED.error();
        for (Contender contender : List.copyOf(core.contenders)) {
            contender.lose(closed);
            if (core.works.stream().noneMatch(work -> work.uses(contender))) {
                contender.release();
            } else if (contender.hold != null) {
                contender.hold.forget();
            }
        }
    }

    private Step<Void> handOver(List<Publisher> publishers) {
        publishers.forEach(Publisher::leave);
        return new Scope(core)
                .until(core.changed, () -> publishers.stream().allMatch(publisher -> publisher.ended != null));
    }

    private Step<Void> closeSession() {
        return handOver(core.publishers.values().stream()
                        .filter(Publisher::mayHaveStandby)
                        .toList())
                .then(handedOver -> {
                    endHolds();
                    List.copyOf(core.contenders).forEach(Contender::release);
                    endLeases();
                    return confirm(core.sessions.close());
                });
    }

    /** Removes the instances, and waits for the releases of the work that has returned. */
    private Step<Void> leaveSession() {
        SynodException error = ErrorCode.TIMEOUT.error("the work under "
                + core.works.iterator().next().path()
                + " has not returned, so the session is left to expire");
        return handOver(List.copyOf(core.publishers.values()))
                .then(handedOver -> {
                    endHolds();
                    releaseUnusedLocks();
                    endLeases();
                    SessionState session = core.sessions.current;
                    Call filler = Call.write(Call.FILLER.number, Call.FILLER.body(), session);
                    return confirm(session == null ? null : core.requests.submit(filler));
                })
                .handle((confirmed, expected) -> Step.failed(error));
    }

    private void endHolds() {
        SynodException closed = ErrorCode.CLOSED.error();
        core.keepalives.holds.forEach(hold -> hold.end(closed));
        List.copyOf(core.subscriptions).forEach(subscription -> subscription.end(closed));
    }

    private void endLeases() {
        SynodException closed = ErrorCode.CLOSED.error();
        core.keepalives.allLeases().forEach(lease -> core.keepalives.end(lease, closed));
    }

    /** Refuses further calls, and waits for the last write, which may be null. */
    private Step<Void> confirm(Call last) {
        core.isClosed = true;
        core.changed.fire();
        return last == null
                ? Step.of(null)
                : new Scope(core)
                        .limit(CONFIRM_TIMEOUT)
                        .confirm(last)
                        .ignore(ErrorCode.SESSION_ENDED)
                        .discard();
    }
}
