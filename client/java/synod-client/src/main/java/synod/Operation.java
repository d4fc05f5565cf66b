package synod;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;

/**
 * A public call. It runs its steps either for a blocked thread or for a CompletableFuture. A blocked thread is woken
 * directly, and a future is completed in a callback.
 */
final class Operation<T> {
    final Core core;
    /** Its result must be closed or cannot be read again, so no stage that would get it may be skipped. */
    boolean isOwned;
    /** It waits for a lock or an event, and is given up with a thenCompose whose function has returned it. */
    boolean isWait;
    /** Null unless its result is an event. */
    Claim claim;

    CallFuture<T> future;

    private final String name;
    private final String path;
    private final Function<Scope, Step<T>> body;
    private long timeout;
    private Scope scope;
    private Runnable onDone;
    private T value;
    private SynodException error;
    private volatile boolean isDone;
    /** Its future does not wait in the queue of callbacks. */
    private volatile boolean isUrgent;

    /** Prepares a call with the request timeout. */
    Operation(Core core, String name, String path, Function<Scope, Step<T>> body) {
        this.core = core;
        this.name = name;
        this.path = Objects.requireNonNull(path);
        this.body = body;
        timeout = core.settings.requestTimeout;
    }

    Operation<T> timeout(long nanos) {
        timeout = nanos;
        return this;
    }

    Operation<T> unlimited() {
        return timeout(Clock.NEVER);
    }

    boolean isDone() {
        return isDone;
    }

    private void begin(Thread caller, boolean isInterrupted) {
        scope = new Scope(core).limitByDefault(timeout);
        scope.caller = caller;
        if (isInterrupted) {
            scope.interrupt(ErrorCode.CANCELLED, new InterruptedException());
        }
        if (claim != null) {
            scope.isWanted = claim::isWanted;
        }
        Step.attempt(() -> body.apply(scope)).onDone((result, failure) -> {
            scope.close();
            if (failure == Claim.UNWANTED) {
                claim.onPause();
            } else {
                finish(result, failure);
            }
        });
        if (core.isStopped) {
            scope.cancel(ErrorCode.CLOSED.error());
        }
    }

    private void finish(T result, SynodException failure) {
        value = result;
        error = failure;
        isDone = true;
        if (onDone != null) {
            onDone.run();
        }
    }

    /** Ends the steps, but not the call. */
    void pause() {
        scope.cancel(Claim.UNWANTED);
    }

    /** Runs the steps again, until their original deadline. */
    void restart() {
        if (scope.deadline() != 0) {
            timeout = scope.deadline() - Clock.now();
        }
        begin(null, false);
    }

    /** Waits for the result. An interrupt cancels the steps, and the thread stays interrupted. */
    T join() {
        Thread caller = Thread.currentThread();
        onDone = () -> LockSupport.unpark(caller);
        boolean isInterrupted = caller.isInterrupted(); // a wait in Handoff hides it
        core.locked(() -> begin(caller, isInterrupted));
        while (!isDone) {
            if (caller.isInterrupted()) {
                core.locked(() -> scope.interrupt(ErrorCode.CANCELLED, new InterruptedException()));
            } else {
                LockSupport.park(this);
            }
        }
        if (error != null) {
            throw error.named(name, path);
        }
        return value;
    }

    /** Waits for steps that clean up. They take effect before their first wait, so an interrupt is no error. */
    void joinCleanup() {
        try {
            join();
        } catch (SynodException e) {
            if (e.code() != ErrorCode.CANCELLED) {
                throw e;
            }
        }
    }

    CompletableFuture<T> future() {
        future = new CallFuture<>(this);
        core.locked(() -> {
            begin(null, false);
            onDone = () -> {
                if (isUrgent) {
                    core.threads.start(this::deliver);
                } else {
                    core.threads.callbacks.add(this::deliver);
                }
            };
        });
        if (isDone) {
            deliver();
        }
        return future;
    }

    /** Returns a future of an object that must be closed. */
    CompletableFuture<T> ownedFuture() {
        isOwned = true;
        return future();
    }

    /** Returns a future that gets its result only while something waits for it. */
    CompletableFuture<T> claimedFuture() {
        claim = new Claim(this);
        isWait = true;
        return ownedFuture();
    }

    /** Prepares for a thread that will block on a future, and may itself keep the queue of callbacks from advancing. */
    void expedite() {
        isUrgent = true;
        if (isDone && !future.isSettled()) {
            core.locked(() -> core.threads.start(this::deliver));
        }
    }

    /** Completes the future, without the lock. */
    void deliver() {
        future.settle(value, error == null ? null : error.named(name, path));
    }

    /** Replaces the request timeout with that of the future. It acquires the lock. */
    void expectCancellation(long nanos) {
        long at = Clock.now() + Math.min(nanos, Clock.NEVER);
        core.locked(() -> scope.expectCancellation(at));
    }

    /**
     * Cancels the steps before the application completes a future itself. A result and an unknown outcome take precedence:
     * they complete the call's future. It acquires the lock.
     */
    void giveUp(Throwable cause) {
        if (future.isSettled()) {
            return;
        }
        boolean wasRunning = core.read(() -> {
            if (isDone) {
                return false;
            }
            onDone = null;
            ErrorCode code = cause instanceof TimeoutException ? ErrorCode.TIMEOUT : ErrorCode.CANCELLED;
            if (claim != null && claim.endPause()) {
                finish(null, code.error());
            } else {
                scope.interrupt(code, null);
            }
            return true;
        });
        if (!wasRunning || error == null || error.code() == ErrorCode.UNKNOWN_OUTCOME) {
            if (isDone) {
                deliver();
            }
        } else {
            cause.addSuppressed(error.named(name, path));
        }
    }
}
