package synod;

import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;

/**
 * Keeps an event from a future that nothing waits for, because the application may have dropped that future.
 *
 * <p>The call then pauses, and the event stays in its watch. Asking the future resumes the call. CompletableFuture.allOf and
 * anyOf call none of its methods, so a timer looks for those.
 */
final class Claim {
    /** Ends the steps of a call that pauses. */
    static final SynodException UNWANTED = ErrorCode.CANCELLED.error("nothing waits for the result");

    private static final long MAX_POLL = SECOND;

    /** The stages that only cancel the timer of an orTimeout. */
    int timeoutStages;

    private final Operation<?> operation;
    private final Core core;
    private volatile boolean isPaused;
    private Timers.Timer poll;
    private boolean isAsked;
    private boolean wasAbandoned;

    Claim(Operation<?> operation) {
        this.operation = operation;
        core = operation.core;
    }

    /** A blocked thread is a dependent too. */
    boolean isWanted() {
        return isAsked || operation.future.getNumberOfDependents() > (wasAbandoned ? timeoutStages : 0);
    }

    /** Notes that the steps have ended with UNWANTED. */
    void onPause() {
        isPaused = true;
        pollAfter(MILLISECOND, new WeakReference<>(this));
    }

    /** Reports whether the call was paused. */
    boolean endPause() {
        boolean wasPaused = isPaused;
        isPaused = false;
        core.timers.cancel(poll);
        return wasPaused;
    }

    /** A young future is held strongly, because its caller may be about to pass it to anyOf. */
    private void pollAfter(long pause, Reference<Claim> reference) {
        Claim young = pause < MAX_POLL ? this : null;
        poll = core.timers.at(Clock.now() + pause, () -> onPoll(young, pause, reference));
    }

    private static void onPoll(Claim young, long pause, Reference<Claim> reference) {
        Claim claim = young != null ? young : reference.get();
        if (claim != null && claim.isWanted()) {
            claim.resume();
        } else if (claim != null) {
            claim.pollAfter(Math.min(4 * pause, MAX_POLL), reference);
        }
    }

    /** Reports whether that has finished the call. */
    private boolean resume() {
        if (!endPause()) {
            return false;
        }
        isAsked = true;
        operation.restart();
        isAsked = false;
        return operation.isDone();
    }

    /** Notes that the application wants the result. It acquires the lock. */
    void ask() {
        if (isPaused && core.read(this::resume)) {
            operation.deliver();
        }
    }

    /** Notes a wait that has ended without the result, and reports whether that has arrived after all. */
    boolean abandon() {
        if (operation.isDone()) {
            return true;
        }
        wasAbandoned = true;
        if (!isPaused && !isWanted()) {
            operation.pause();
        }
        return false;
    }
}
