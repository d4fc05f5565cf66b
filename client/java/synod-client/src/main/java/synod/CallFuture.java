package synod;

import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/** The future of a call, or one of its dependent stages. If the application completes either, the call is given up. */
final class CallFuture<T> extends StagedFuture<T> {
    /** The call that the function of a thenCompose has returned. */
    private static final class Composition {
        private volatile CallFuture<?> inner;
        private volatile boolean isGivenUp;

        void onStart(CallFuture<?> started) {
            inner = started;
            if (isGivenUp) {
                started.cancel(false);
            }
        }

        /** Returns the future of the call, or null if there is none yet. */
        CallFuture<?> giveUp() {
            isGivenUp = true;
            return inner;
        }
    }

    private final Operation<?> operation;
    /** Of the nearest thenCompose up to this stage, or null. */
    private Composition composition;

    CallFuture(Operation<?> operation) {
        this.operation = operation;
    }

    /** Returns null for a dependent stage. */
    private Claim claim() {
        return this == operation.future ? operation.claim : null;
    }

    private boolean isWait() {
        return this == operation.future && operation.isWait;
    }

    private void ask() {
        if (claim() != null) {
            claim().ask();
        }
    }

    boolean isSettled() {
        return super.isDone();
    }

    void settle(T result, Throwable failure) {
        if (failure == null) {
            super.complete(result);
        } else {
            super.completeExceptionally(failure);
        }
    }

    @Override
    public boolean isDone() {
        ask();
        return super.isDone();
    }

    @Override
    public T getNow(T otherwise) {
        ask();
        return super.getNow(otherwise);
    }

    @Override
    public T join() {
        ask();
        operation.expedite();
        return super.join();
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        ask();
        operation.expedite();
        try {
            return super.get();
        } catch (InterruptedException e) {
            return takeLateResult(e);
        }
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        ask();
        operation.expedite();
        try {
            return super.get(timeout, unit);
        } catch (InterruptedException e) {
            return takeLateResult(e);
        } catch (TimeoutException e) {
            return takeLateResult(e);
        }
    }

    /** Returns an event that was handed over just as the wait ended, and otherwise throws the reason. */
    private <E extends Exception> T takeLateResult(E reason) throws E, InterruptedException, ExecutionException {
        if (claim() == null || !operation.core.read(claim()::abandon)) {
            throw reason;
        }
        operation.deliver();
        if (reason instanceof InterruptedException) {
            Thread.currentThread().interrupt();
        }
        return super.get();
    }

    @Override
    public CompletableFuture<T> toCompletableFuture() {
        ask();
        return this;
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        ask();
        CallFuture<U> stage = new CallFuture<>(operation);
        stage.composition = composition;
        return stage;
    }

    /** Returns a plain future: completing a defensive copy must not affect the call. */
    @Override
    public CompletableFuture<T> copy() {
        return completedFuture(this).thenCompose(original -> original);
    }

    private CompletableFuture<T> relay() {
        return super.copy();
    }

    /** Java skips the function of a stage that is complete, and that function may be what closes the result. */
    @Override
    <U> CompletableFuture<U> shield(CompletableFuture<U> stage) {
        return operation.isOwned ? ((CallFuture<U>) stage).relay() : stage;
    }

    /** Passes a cancellation on to a wait for a lock or an event that the function returns, unless others share that. */
    @Override
    <U> CompletableFuture<U> compose(
            Function<? super T, ? extends CompletionStage<U>> fn,
            Function<Function<T, CompletionStage<U>>, CompletableFuture<U>> attach) {
        Objects.requireNonNull(fn);
        Composition composed = new Composition();
        CallFuture<U> stage = (CallFuture<U>) shield(attach.apply(result -> {
            CompletionStage<U> next = fn.apply(result);
            if (next instanceof CallFuture<U> inner && inner.isWait() && inner.getNumberOfDependents() == 0) {
                composed.onStart(inner);
            }
            return next;
        }));
        stage.composition = composed;
        return stage;
    }

    private boolean giveUp(Throwable cause, BooleanSupplier completion) {
        if (isSettled()) {
            return false;
        }
        operation.giveUp(cause);
        CallFuture<?> inner = composition == null ? null : composition.giveUp();
        if (inner != null) {
            inner.operation.giveUp(cause);
        }
        boolean hasCompleted = completion.getAsBoolean();
        operation.future.settle(null, cause);
        if (inner != null) {
            inner.settle(null, cause);
        }
        return hasCompleted;
    }

    @Override
    public boolean complete(T result) {
        return giveUp(new CancellationException(), () -> super.complete(result));
    }

    @Override
    public boolean completeExceptionally(Throwable cause) {
        return giveUp(Objects.requireNonNull(cause), () -> super.completeExceptionally(cause));
    }

    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
        return completeExceptionally(new CancellationException()) || isCancelled();
    }

    @Override
    public CompletableFuture<T> orTimeout(long timeout, TimeUnit unit) {
        if (this == operation.future) {
            operation.expectCancellation(unit.toNanos(timeout));
        }
        if (claim() != null) {
            operation.core.locked(() -> claim().timeoutStages++);
        }
        return super.orTimeout(timeout, unit);
    }
}
