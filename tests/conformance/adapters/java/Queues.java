import java.time.Duration;
import java.util.Map;
import synod.ClaimedItem;
import synod.Node;
import synod.Op;
import synod.SynodClient;
import synod.WriteOption;

/** Queues and counters. */
final class Queues {
    private Queues() {}

    static Map<String, Object> add(SynodClient client, Adapter.Request request) {
        long sum = request.await(client.counter(request.text("path")).addAsync(request.number("delta")));
        return Map.of("value", Long.toString(sum));
    }

    private static Duration waitOf(Adapter.Request request) {
        return request.flag("try") ? Duration.ZERO : request.millis("timeout_ms");
    }

    static Map<String, Object> take(SynodClient client, Adapter.Request request) {
        Node item = client.queue(request.text("path")).take(waitOf(request));
        return Map.of("path", item.path(), "data", Adapter.text(item.data()));
    }

    static Map<String, Object> claim(SynodClient client, Adapter.Request request) {
        ClaimedItem item = client.queue(request.text("path")).claim(waitOf(request));
        request.define(next -> switch (next.text("op")) {
            case "ack" ->
                next.done(
                        next.text("path").isEmpty()
                                ? item.ackAsync()
                                : item.ackAsync(
                                        Op.create(next.text("path"), next.bytes("data"), WriteOption.parents())));
            case "wait" -> next.done(item.whenLost());
            case "close" -> next.done(item.closeAsync());
            default -> next.unknown();
        });
        return Map.of(
                "path",
                item.path(),
                "data",
                Adapter.text(item.data()),
                "token",
                item.token(),
                "deliveries",
                item.deliveries());
    }
}
