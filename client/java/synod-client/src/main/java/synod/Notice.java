package synod;

import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * A wait that all callers share, so that asking for it again costs no memory. None of them can complete its future, which
 * would keep the others from hearing of a loss. Its methods acquire the lock.
 */
final class Notice<T> {
    private final Supplier<Operation<T>> newWait;
    private Operation<T> latest;
    private Shared<T> pending;

    Notice(Core core, String name, String path, Function<Scope, Step<T>> wait) {
        newWait = () -> new Operation<>(core, name, path, wait);
    }

    T await(long timeout) {
        return newWait.get().timeout(timeout).join();
    }

    synchronized CompletableFuture<T> future() {
        if (latest == null || latest.isDone()) { // its future may be behind, and a new one is not
            pending = new Shared<>();
            latest = newWait.get().unlimited().urgent();
            latest.future().whenComplete(pending::settle);
        }
        return pending;
    }

    private static final class Shared<T> extends Settable<T> {
        @Override
        public boolean complete(T result) {
            return false;
        }

        @Override
        public boolean completeExceptionally(Throwable cause) {
            return false;
        }

        @Override
        boolean mayOutlastTimeout() {
            return true;
        }
    }
}
