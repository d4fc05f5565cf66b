package synod;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * One wait for all callers of a "when" method. Each gets a future of its own, so that none can keep the others from
 * hearing of a loss. A future that nothing waits for is only held weakly, so that asking in a loop uses no more memory.
 */
final class Notice<T> {
    /** This many of the latest futures are kept anyway, because their callers may be about to wait. */
    static final int RECENT = 256;

    private final Core core;
    private final String name;
    private final String path;
    private final Function<Scope, Step<T>> wait;
    /** Null while no future is pending. */
    private Waiters pending;

    Notice(Core core, String name, String path, Function<Scope, Step<T>> wait) {
        this.core = core;
        this.name = name;
        this.path = path;
        this.wait = wait;
    }

    /** Acquires the lock. */
    T await(long timeout) {
        return new Operation<>(core, name, path, wait).timeout(timeout).join();
    }

    /** Acquires the lock. */
    CompletableFuture<T> future() {
        return core.read(() -> {
            Waiters waiters = pending == null ? new Waiters() : pending;
            CompletableFuture<T> future = waiters.add();
            if (pending == null) {
                pending = waiters;
                Scope scope = new Scope(core);
                Step.attempt(() -> wait.apply(scope)).onDone((result, error) -> {
                    scope.close();
                    pending = null;
                    waiters.complete(result, error);
                });
                waiters.isHandedOut = true;
            }
            return future;
        });
    }

    private final class Waiters {
        /** The application has one of the futures, so completing them may run its code. */
        boolean isHandedOut;

        private final Set<CompletableFuture<T>> all = Collections.newSetFromMap(new WeakHashMap<>());
        private List<CompletableFuture<T>> kept = new ArrayList<>();
        private int limit = 2 * RECENT;

        CompletableFuture<T> add() {
            CompletableFuture<T> future = new CompletableFuture<>() {
                @Override
                public <U> CompletableFuture<U> newIncompleteFuture() {
                    core.locked(() -> keep(this)); // it may have been dropped before it got this stage
                    return new CompletableFuture<>();
                }
            };
            all.add(future);
            keep(future);
            return future;
        }

        private void keep(CompletableFuture<T> future) {
            if (kept.size() >= limit) {
                List<CompletableFuture<T>> recent = kept.subList(kept.size() - RECENT, kept.size());
                Set<CompletableFuture<T>> older = new HashSet<>(kept.subList(0, kept.size() - RECENT));
                older.removeIf(each -> each.isDone() || each.getNumberOfDependents() == 0);
                kept = new ArrayList<>(older);
                kept.addAll(recent);
                limit = 2 * kept.size();
            }
            if (all.contains(future)) {
                kept.add(future);
            }
        }

        void complete(T result, SynodException error) {
            SynodException failure = error == null ? null : error.named(name, path);
            for (CompletableFuture<T> future : List.copyOf(all)) {
                Runnable completion =
                        failure == null ? () -> future.complete(result) : () -> future.completeExceptionally(failure);
                if (isHandedOut) {
                    core.threads.notices.add(completion);
                } else {
                    completion.run();
                }
            }
            all.clear();
            kept.clear();
        }
    }
}
