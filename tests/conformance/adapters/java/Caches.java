import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import synod.CacheOption;
import synod.CachedNode;
import synod.ErrorCode;
import synod.Snapshot;
import synod.SynodClient;
import synod.SynodException;
import synod.TreeCache;

/** Tree caches. */
final class Caches {
    private Caches() {}

    static Map<String, Object> open(SynodClient client, Adapter.Request request) {
        String path = request.text("path");
        TreeCache cache = request.await(
                request.flag("background")
                        ? client.cacheAsync(path, CacheOption.inBackground())
                        : client.cacheAsync(path));
        request.define(next -> switch (next.text("op")) {
            case "state" -> Adapter.state(cache.problem());
            case "wait" -> await(cache, next);
            case "get" -> get(cache.snapshot(), next.text("path"));
            case "close" -> Adapter.closed(cache);
            default -> next.unknown();
        });
        return Adapter.NOTHING;
    }

    private static Map<String, Object> await(TreeCache cache, Adapter.Request request) {
        while (true) {
            CompletableFuture<Void> changed = cache.whenChanged();
            Snapshot snapshot = cache.snapshot();
            if (snapshot.isLoaded() && snapshot.revision() >= request.number("revision")) {
                List<?> nodes = snapshot.nodes().stream()
                        .map(node -> Map.of("path", node.path(), "data", node.text()))
                        .toList();
                return Map.of("revision", snapshot.revision(), "nodes", nodes);
            }
            request.await(changed);
        }
    }

    private static Map<String, Object> get(Snapshot snapshot, String path) {
        CachedNode node = snapshot.get(path).orElseThrow(() -> new SynodException(ErrorCode.NOT_FOUND, path));
        return Map.of(
                "data", node.text(),
                "revision", node.modified(),
                "version", node.version(),
                "owner", HexFormat.of().toHexDigits(node.owner()),
                "names", snapshot.children(path).stream().map(CachedNode::name).toList());
    }
}
