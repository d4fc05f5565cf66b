package synod;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * A wait that all callers share, so that asking for it again costs no memory. None of them can complete its future, which
 * would keep the others from hearing of a loss. Its methods acquire the lock.
 */
final class Notice<T> {
    private final Supplier<Operation<T>> newWait;
    private Shared<T> pending;

    Notice(Core core, String name, String path, Function<Scope, Step<T>> wait) {
        newWait = () -> new Operation<>(core, name, path, wait);
    }

    T await(long timeout) {
        return newWait.get().timeout(timeout).join();
    }

    synchronized CompletableFuture<T> future() {
        if (pending == null || pending.isDone()) {
            pending = new Shared<>();
            newWait.get().unlimited().urgent().future().whenComplete(pending::settle);
        }
        return pending;
    }

    private static final class Shared<T> extends Operation.Settable<T> {
        @Override
        public boolean cancel(boolean mayInterruptIfRunning) {
            return false;
        }

        @Override
        public boolean complete(T result) {
            return false;
        }

        @Override
        public boolean completeExceptionally(Throwable cause) {
            return false;
        }

        @Override
        public CompletableFuture<T> orTimeout(long timeout, TimeUnit unit) {
            return race(new CompletableFuture<T>().orTimeout(timeout, unit));
        }

        @Override
        public CompletableFuture<T> completeOnTimeout(T result, long timeout, TimeUnit unit) {
            return race(new CompletableFuture<T>().completeOnTimeout(result, timeout, unit));
        }

        /** Unlike a copy, this stage is unlinked when the timer wins. */
        private CompletableFuture<T> race(CompletableFuture<T> timer) {
            CompletableFuture<T> first = applyToEither(timer, result -> result);
            first.whenComplete((result, error) -> timer.cancel(false));
            return first;
        }
    }
}
