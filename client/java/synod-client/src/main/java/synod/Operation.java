package synod;

import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/**
 * A public call. It runs its steps once, either for a blocked thread or for a CompletableFuture. A blocked thread is woken
 * directly, and a future is completed in a callback.
 */
final class Operation<T> {
    private final Core core;
    private final String name;
    private final String path;
    private final Function<Scope, Step<T>> body;
    private long timeout;
    private Scope scope;
    private Runnable onDone;
    private Cancellable<T> future;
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

    Operation<T> urgent() {
        isUrgent = true;
        return this;
    }

    boolean isDone() {
        return isDone;
    }

    private void begin(boolean isInterrupted) {
        scope = new Scope(core).limitByDefault(timeout);
        if (isInterrupted) {
            scope.interrupt(ErrorCode.CANCELLED, new InterruptedException());
        }
        Step.attempt(() -> body.apply(scope)).onDone((result, failure) -> {
            scope.close();
            value = result;
            error = failure;
            isDone = true;
            if (onDone != null) {
                onDone.run();
            }
        });
        if (core.isStopped) {
            scope.cancel(ErrorCode.CLOSED.error());
        }
    }

    /** Waits for the result. An interrupt cancels the steps, and the thread stays interrupted. */
    T join() {
        Thread caller = Thread.currentThread();
        onDone = () -> LockSupport.unpark(caller);
        core.locked(() -> begin(caller.isInterrupted()));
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
        future = new Cancellable<>(this);
        core.locked(() -> {
            begin(false);
            onDone = () -> {
                if (isUrgent) {
                    core.threads.start(this::deliver);
                } else {
                    core.threads.callBack(this::deliver);
                }
            };
        });
        if (isDone) {
            deliver();
        }
        return future;
    }

    /** Prepares for a thread that will block on the future, and may itself keep the queue of callbacks from advancing. */
    private void expedite() {
        if (urgent().isDone && !future.isDone()) {
            core.threads.start(this::deliver);
        }
    }

    private void deliver() {
        future.settle(value, error == null ? null : error.named(name, path));
    }

    /**
     * Cancels the steps before the application completes a future itself. A result that must be closed or cannot be read
     * again is never dropped, and Java would skip a stage that is already complete, so none is completed then.
     */
    private boolean stop(Throwable cause, BooleanSupplier completion) {
        if (!future.isDone()) {
            giveUp(cause);
        }
        if (value instanceof AutoCloseable || value instanceof Event || value instanceof Leader) {
            return false;
        }
        boolean hasCompleted = completion.getAsBoolean();
        future.settle(null, cause);
        return hasCompleted;
    }

    /** A result and an unknown outcome take precedence over the cause. */
    private void giveUp(Throwable cause) {
        boolean wasRunning = core.read(() -> {
            if (isDone) {
                return false;
            }
            onDone = null;
            scope.interrupt(cause instanceof TimeoutException ? ErrorCode.TIMEOUT : ErrorCode.CANCELLED, null);
            return true;
        });
        if (!wasRunning || error == null || error.code() == ErrorCode.UNKNOWN_OUTCOME) {
            deliver();
        } else {
            cause.addSuppressed(error.named(name, path));
        }
    }

    /** The future of an operation, or one of its dependent stages. */
    private static final class Cancellable<U> extends Settable<U> {
        private final Operation<?> operation;

        Cancellable(Operation<?> operation) {
            this.operation = operation;
        }

        @Override
        public U join() {
            operation.expedite();
            return super.join();
        }

        @Override
        public U get() throws InterruptedException, ExecutionException {
            operation.expedite();
            return super.get();
        }

        @Override
        public U get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
            operation.expedite();
            return super.get(timeout, unit);
        }

        @Override
        public <V> Settable<V> newIncompleteFuture() {
            return new Cancellable<>(operation);
        }

        @Override
        boolean mayOutlastTimeout() {
            return this != operation.future;
        }

        @Override
        public boolean complete(U result) {
            return operation.stop(new CancellationException(), () -> super.complete(result));
        }

        @Override
        public boolean completeExceptionally(Throwable cause) {
            return operation.stop(Objects.requireNonNull(cause), () -> super.completeExceptionally(cause));
        }

        @Override
        public CompletableFuture<U> orTimeout(long timeout, TimeUnit unit) {
            if (this == operation.future) {
                long at = Clock.now() + Math.min(unit.toNanos(timeout), Clock.NEVER);
                operation.core.locked(() -> operation.scope.expectCancellation(at));
            }
            return super.orTimeout(timeout, unit);
        }
    }
}
