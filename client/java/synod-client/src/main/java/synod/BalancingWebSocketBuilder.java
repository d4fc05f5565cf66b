package synod;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Opens a WebSocket to an instance, or passes another host on to the base client. */
final class BalancingWebSocketBuilder implements WebSocket.Builder {
    private final Resolver resolver;
    private final HttpClient base;
    private final HttpClient direct;
    private final List<Consumer<WebSocket.Builder>> settings = new ArrayList<>();
    private long timeout = Clock.NEVER;

    BalancingWebSocketBuilder(Resolver resolver, HttpClient base, HttpClient direct) {
        this.resolver = resolver;
        this.base = base;
        this.direct = direct;
    }

    private WebSocket.Builder add(Consumer<WebSocket.Builder> setting) {
        setting.accept(direct.newWebSocketBuilder()); // checks the arguments
        settings.add(setting);
        return this;
    }

    @Override
    public WebSocket.Builder header(String name, String value) {
        return add(builder -> builder.header(name, value));
    }

    @Override
    public WebSocket.Builder connectTimeout(Duration limit) {
        timeout = Clock.nanos(limit);
        return add(builder -> builder.connectTimeout(limit));
    }

    @Override
    public WebSocket.Builder subprotocols(String first, String... others) {
        String[] copy = others.clone();
        return add(builder -> builder.subprotocols(first, copy));
    }

    @Override
    public CompletableFuture<WebSocket> buildAsync(URI uri, WebSocket.Listener listener) {
        boolean isForService = resolver.isHostOf(uri);
        WebSocket.Builder builder = (isForService ? direct : base).newWebSocketBuilder();
        settings.forEach(setting -> setting.accept(builder));
        if (!isForService) {
            return builder.buildAsync(uri, listener);
        }
        boolean hasTimeout = timeout < Clock.NEVER;
        return new Exchange<WebSocket>(resolver, uri, timeout) {
            @Override
            CompletableFuture<WebSocket> send(URI routed) {
                if (hasTimeout) {
                    builder.connectTimeout(remaining());
                }
                return builder.buildAsync(routed, listener);
            }

            @Override
            void abort(CompletableFuture<WebSocket> sent) {
                sent.thenAccept(WebSocket::abort);
            }
        }.start();
    }
}
