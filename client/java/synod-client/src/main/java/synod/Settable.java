package synod;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A future that the library can complete, but that may refuse to be completed by the application or by a timeout. */
class Settable<T> extends CompletableFuture<T> {
    final void settle(T result, Throwable failure) {
        if (failure == null) {
            super.complete(result);
        } else {
            super.completeExceptionally(failure);
        }
    }

    @Override
    public final boolean cancel(boolean mayInterruptIfRunning) {
        return completeExceptionally(new CancellationException()) || isCancelled();
    }

    @Override
    public <U> Settable<U> newIncompleteFuture() {
        return new Settable<>();
    }

    @Override
    public CompletableFuture<T> orTimeout(long timeout, TimeUnit unit) {
        return race(new CompletableFuture<T>().orTimeout(timeout, unit));
    }

    @Override
    public CompletableFuture<T> completeOnTimeout(T result, long timeout, TimeUnit unit) {
        return race(new CompletableFuture<T>().completeOnTimeout(result, timeout, unit));
    }

    /** Offers the timer's outcome to this future. If that may refuse it, the result is another future, which does not. */
    private CompletableFuture<T> race(CompletableFuture<T> timer) {
        Settable<T> first = mayOutlastTimeout() ? newIncompleteFuture() : this;
        CompletableFuture<Boolean> offered = timer.handle(
                (result, error) -> isDone() || (error == null ? complete(result) : completeExceptionally(error)));
        // Unlike a copy, this stage is unlinked when the timer wins.
        runAfterEither(offered, () -> {})
                .whenComplete((done, error) -> (isDone() ? this : timer).whenComplete(first::settle));
        first.whenComplete((result, error) -> timer.cancel(false));
        return first;
    }

    boolean mayOutlastTimeout() {
        return false;
    }
}
