package synod;

import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;

/**
 * Keeps a lock or an event from a future that nothing waits for, because the application may have dropped that future.
 *
 * <p>An event then stays in its watch. A lock is withheld, and released when the future is garbage-collected. A second
 * after a wait has timed out or was interrupted, the call also pauses: it releases the lock or leaves the queue. Asking the
 * future resumes the call. CompletableFuture.allOf and anyOf call none of its methods, so a timer looks for those.
 */
final class Claim<T> {
    /** Ends the steps of a call that pauses. */
    static final SynodException UNWANTED = ErrorCode.CANCELLED.error("nothing waits for the result");

    private static final long LINGER = SECOND;
    private static final long MAX_POLL = SECOND;

    enum Kind {
        EVENT,
        LOCK
    }

    private enum State {
        RUNNING,
        WITHHOLDING,
        PAUSED
    }

    /** The stages that only cancel the timer of an orTimeout. */
    int timeoutStages;

    private final Operation<T> operation;
    private final Kind kind;
    private final Core core;
    private volatile State state = State.RUNNING;
    private T withheld;
    private Timers.Timer poll;
    private Timers.Timer linger;
    private boolean isAsked;
    private boolean wasAbandoned;
    /** The application has come back to a lock after a pause, so a further one could starve it. */
    private boolean hasReturned;

    Claim(Operation<T> operation, Kind kind) {
        this.kind = kind;
        this.operation = operation;
        core = operation.core;
    }

    /** A blocked thread is a dependent too. */
    boolean isWanted() {
        return isAsked || operation.future.getNumberOfDependents() > (wasAbandoned ? timeoutStages : 0);
    }

    /** Takes the outcome of the steps, and reports whether the call goes on. */
    boolean withholds(T result, SynodException error) {
        if (error == UNWANTED) {
            enter(State.PAUSED, null);
        } else if (kind == Kind.LOCK && error == null && !isWanted()) {
            enter(State.WITHHOLDING, result);
        }
        return state != State.RUNNING;
    }

    private void enter(State next, T result) {
        state = next;
        withheld = result;
        core.timers.cancel(poll);
        if (next != State.RUNNING) {
            pollAfter(MILLISECOND, new WeakReference<>(this), (Lock) result);
        }
    }

    /** A young future is held strongly, because its caller may be about to pass it to anyOf. */
    private void pollAfter(long pause, Reference<Claim<?>> reference, Lock lock) {
        Claim<?> young = pause < MAX_POLL ? this : null;
        poll = core.timers.at(Clock.now() + pause, () -> onPoll(young, pause, reference, lock));
    }

    private static void onPoll(Claim<?> young, long pause, Reference<Claim<?>> reference, Lock lock) {
        Claim<?> claim = young != null ? young : reference.get();
        if (claim != null && claim.isWanted()) {
            claim.resume();
        } else if (claim != null) {
            claim.pollAfter(Math.min(4 * pause, MAX_POLL), reference, lock);
        } else if (lock != null && lock.isHeld()) {
            lock.contender.core.threads.warn("releasing " + lock.path() + ": its future was dropped without a result");
            lock.contender.release();
        }
    }

    /** Reports whether that has finished the call. */
    private boolean resume() {
        State previous = state;
        T result = withheld;
        if (previous == State.RUNNING) {
            return false;
        }
        enter(State.RUNNING, null);
        if (previous == State.WITHHOLDING) {
            operation.finish(result, null);
        } else {
            hasReturned = true;
            isAsked = true;
            operation.restart();
            isAsked = false;
        }
        return operation.isDone();
    }

    /** Notes that the application wants the result. It acquires the lock. */
    void ask() {
        if (state != State.RUNNING && core.read(this::resume)) {
            operation.deliver();
        }
    }

    /** Notes a wait that has ended without the result, and reports whether that has arrived after all. */
    boolean abandon() {
        if (operation.isDone()) {
            return true;
        }
        wasAbandoned = true;
        core.timers.cancel(linger);
        if (kind == Kind.EVENT) {
            pause();
        } else if (!hasReturned) {
            linger = core.timers.at(Clock.now() + LINGER, this::pause);
        }
        return false;
    }

    private void pause() {
        if (operation.isDone() || isWanted()) {
            return;
        }
        if (drop()) {
            enter(State.PAUSED, null);
        } else {
            operation.pause();
        }
    }

    /** Releases a withheld lock, and reports whether the steps had ended. */
    boolean drop() {
        boolean hadEnded = state != State.RUNNING;
        if (withheld instanceof Lock lock) {
            lock.contender.release();
        }
        enter(State.RUNNING, null);
        return hadEnded;
    }
}
