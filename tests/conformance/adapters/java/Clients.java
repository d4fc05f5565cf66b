import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import synod.Condition;
import synod.Config;
import synod.Event;
import synod.Lease;
import synod.Node;
import synod.StatusChange;
import synod.StatusSubscription;
import synod.SynodClient;
import synod.SynodException;
import synod.Watch;
import synod.WatchOption;
import synod.WriteOption;

/** Clients, nodes, watches and leases. */
final class Clients {
    private Clients() {}

    static Map<String, Object> connect(Adapter.Request request) {
        Config config = Config.defaults()
                .withEndpoints(request.text("endpoints").split(","))
                .withCredentials(Path.of(request.text("credentials")))
                .withSessionTimeout(request.millis("session_timeout_ms"));
        SynodClient client = request.flag("background")
                ? SynodClient.connectInBackground(config)
                : request.await(SynodClient.connectAsync(config));
        request.define(next -> switch (next.text("op")) {
            case "get" -> get(client, next);
            case "put" -> put(client, next);
            case "watch" -> watch(client, next);
            case "cache" -> Caches.open(client, next);
            case "services" -> Map.of("names", next.await(client.servicesAsync()));
            case "statistics" -> statistics(client.statistics());
            case "lease" -> lease(client, next);
            case "lock" -> Locks.lock(client, next);
            case "campaign" -> Locks.campaign(client, next);
            case "work" -> Locks.work(client, next);
            case "observe" -> Locks.observe(client, next);
            case "add" -> Queues.add(client, next);
            case "enqueue" -> next.done(client.queue(next.text("path")).putAsync(next.bytes("data")));
            case "take" -> Queues.take(client, next);
            case "claim" -> Queues.claim(client, next);
            case "register" -> Discovery.register(client, next);
            case "resolve" -> Discovery.resolve(client, next);
            case "notifications" -> notifications(client, next);
            case "state" -> Adapter.state(client.status().problem());
            case "close" -> Adapter.closed(client);
            default -> next.unknown();
        });
        return Adapter.NOTHING;
    }

    private static Map<String, Object> notifications(SynodClient client, Adapter.Request request) {
        BlockingQueue<StatusChange> changes = new LinkedBlockingQueue<>();
        StatusSubscription subscription = client.onStatusChange(changes::add);
        request.define(next -> switch (next.text("op")) {
            case "next" -> {
                StatusChange change = changes.poll(next.number("timeout_ms"), TimeUnit.MILLISECONDS);
                if (change == null) {
                    throw new TimeoutException();
                }
                yield Map.of("event", change.kind().name().toLowerCase(Locale.ROOT));
            }
            case "close" -> Adapter.closed(subscription);
            default -> next.unknown();
        });
        return Adapter.NOTHING;
    }

    private static Map<String, Object> statistics(SynodClient.Statistics counts) {
        return Map.of(
                "reconnections", counts.reconnections(),
                "sessions_ended", counts.sessionsEnded(),
                "locks_lost", counts.locksLost());
    }

    private static Map<String, Object> get(SynodClient client, Adapter.Request request) {
        Node node = request.await(client.getAsync(request.text("path")));
        return Map.of(
                "data",
                Adapter.text(node.data()),
                "version",
                node.stat().version(),
                "owner",
                HexFormat.of().toHexDigits(node.stat().owner()));
    }

    private static Map<String, Object> put(SynodClient client, Adapter.Request request) {
        List<WriteOption> options = new ArrayList<>(List.of(WriteOption.parents()));
        if (request.flag("ephemeral")) {
            options.add(WriteOption.ephemeral());
        }
        if (!request.text("lease").isEmpty()) {
            options.add(WriteOption.lease(HexFormat.fromHexDigitsToLong(request.text("lease"))));
        }
        if (!request.text("guard_path").isEmpty()) {
            options.add(Condition.guard(request.text("guard_path"), request.number("guard_token")));
        }
        var result = request.await(
                client.putAsync(request.text("path"), request.bytes("data"), options.toArray(WriteOption[]::new)));
        return Map.of("revision", result.revision(), "version", result.version());
    }

    private static Map<String, Object> watch(SynodClient client, Adapter.Request request) {
        List<WatchOption> options = new ArrayList<>();
        if (request.text("scope").equals("children")) {
            options.add(WatchOption.children());
        } else if (request.text("scope").equals("subtree")) {
            options.add(WatchOption.subtree());
        }
        if (request.flag("initial")) {
            options.add(WatchOption.initialState());
        }
        if (request.number("after") != 0) {
            options.add(WatchOption.afterRevision(request.number("after")));
        }
        Watch watch = request.await(client.watchAsync(request.text("path"), options.toArray(WatchOption[]::new)));
        request.define(next -> switch (next.text("op")) {
            case "next" -> fields(watch.next(next.millis("timeout_ms")));
            case "close" -> Adapter.closed(watch);
            default -> next.unknown();
        });
        return Adapter.NOTHING;
    }

    private static Map<String, Object> fields(Event event) {
        List<?> changes = event.changes().stream()
                .map(change -> Map.of(
                        "revision",
                        change.revision(),
                        "kind",
                        change.kind().name().toLowerCase(Locale.ROOT),
                        "path",
                        change.path(),
                        "data",
                        Adapter.text(change.data())))
                .toList();
        List<?> nodes = event.nodes().stream()
                .map(node -> Map.of("path", node.path(), "data", Adapter.text(node.data())))
                .toList();
        return Map.of(
                "revision",
                event.revision(),
                "changes",
                changes,
                "is_state",
                event.isState(),
                "nodes",
                nodes,
                "compacted",
                event.isCompacted());
    }

    private static Map<String, Object> lease(SynodClient client, Adapter.Request request) {
        String id = request.text("lease");
        Lease lease = request.await(
                id.isEmpty()
                        ? client.grantLeaseAsync(request.millis("ttl_ms"))
                        : client.keepLeaseAsync(HexFormat.fromHexDigitsToLong(id)));
        request.define(next -> switch (next.text("op")) {
            case "state" -> {
                boolean hasEnded = lease.whenEnded().isDone();
                Optional<SynodException> problem = lease.problem();
                yield Adapter.state(problem.isEmpty(), hasEnded, problem);
            }
            case "close" -> next.flag("detach") ? Adapter.closed(lease::detach) : next.done(lease.closeAsync());
            default -> next.unknown();
        });
        return Map.of("lease", HexFormat.of().toHexDigits(lease.id()));
    }
}
