package synod;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Keeps a local copy of a subtree. It serves its last snapshot while the ensemble is unavailable. */
public final class TreeCache implements AutoCloseable {
    private final LocalCopy<Snapshot> copy;

    private TreeCache(Core core, String path) {
        LocalCopy.Source source = new LocalCopy.Source("cache", path, Text.checkPath(path), WatchOption.subtree());
        copy = new LocalCopy<>(
                core,
                source,
                Snapshot.NOT_LOADED,
                (scope, events) -> scope.offload(() -> snapshot().after(events)));
    }

    static Step<TreeCache> open(Core core, Scope scope, String path, CacheOption... options) {
        boolean isBackground = List.of(options).contains(CacheOption.inBackground());
        TreeCache cache = new TreeCache(core, path);
        return cache.copy.start(scope, isBackground).map(started -> cache);
    }

    /** Returns the latest state, without a request or a copy. */
    public Snapshot snapshot() {
        return copy.view().value();
    }

    /**
     * Returns a future that completes at the next snapshot or when the cache is refused, and fails with CLOSED. Call it
     * before {@link #snapshot}, so that no change is missed.
     */
    public CompletableFuture<Void> whenChanged() {
        return copy.whenChanged();
    }

    /** Returns nothing if the cache is current. Otherwise it says why not, such as NO_QUORUM, DENIED or CLOSED. */
    public Optional<SynodException> problem() {
        return copy.problem();
    }

    /** Stops the cache, which keeps its last snapshot. It does not block. */
    @Override
    public void close() {
        copy.close();
    }
}
