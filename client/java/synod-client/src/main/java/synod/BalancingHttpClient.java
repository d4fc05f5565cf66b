package synod;

import java.io.IOException;
import java.net.Authenticator;
import java.net.CookieHandler;
import java.net.ProxySelector;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;

/** See {@link Resolver#httpClient(HttpClient)}. */
final class BalancingHttpClient extends HttpClient {
    private static final Duration HANDSHAKE_TIMEOUT = Duration.ofSeconds(5); // Java counts TLS as part of connecting

    private static final boolean ALLOWS_HOST = allowsHost();

    private final Resolver resolver;
    private final HttpClient base;
    /** For the instances. Its connections are verified for this service, so no other may share them. */
    private final HttpClient direct;

    BalancingHttpClient(Resolver resolver, HttpClient base) {
        this.resolver = resolver;
        this.base = base;
        SSLParameters parameters = base.sslParameters();
        parameters.setServerNames(List.of(new SNIHostName(resolver.host())));
        // After a redirect, a failure to connect would no longer mean that the request was not received.
        Builder builder = HttpClient.newBuilder()
                .followRedirects(Redirect.NEVER)
                .proxy(Builder.NO_PROXY)
                .version(base.version())
                .connectTimeout(base.connectTimeout().orElse(HANDSHAKE_TIMEOUT))
                .sslContext(ServiceTls.wrap(base.sslContext(), resolver.host()))
                .sslParameters(parameters);
        base.executor().ifPresent(builder::executor);
        base.authenticator().ifPresent(builder::authenticator);
        base.cookieHandler().ifPresent(builder::cookieHandler);
        direct = builder.build();
    }

    private boolean isForService(HttpRequest request) {
        return resolver.isHostOf(request.uri());
    }

    @Override
    public <T> HttpResponse<T> send(HttpRequest request, HttpResponse.BodyHandler<T> handler)
            throws IOException, InterruptedException {
        if (!isForService(request)) {
            return base.send(request, handler);
        }
        CompletableFuture<HttpResponse<T>> response = sendAsync(request, handler);
        try {
            return response.get();
        } catch (InterruptedException e) {
            response.cancel(true);
            throw e;
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        }
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(HttpRequest request, HttpResponse.BodyHandler<T> handler) {
        return sendAsync(request, handler, null);
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(
            HttpRequest request, HttpResponse.BodyHandler<T> handler, HttpResponse.PushPromiseHandler<T> pushes) {
        if (!isForService(request)) {
            return base.sendAsync(request, handler, pushes);
        }
        long timeout = request.timeout().map(Clock::nanos).orElse(Clock.NEVER);
        return new Exchange<HttpResponse<T>>(resolver, request.uri(), timeout) {
            @Override
            CompletableFuture<HttpResponse<T>> send(URI routed) {
                return direct.sendAsync(route(request, routed, this), handler, pushes);
            }
        }.start();
    }

    @Override
    public WebSocket.Builder newWebSocketBuilder() {
        return new BalancingWebSocketBuilder(resolver, base, direct);
    }

    /** With HTTP/2, Java takes :authority from the address, and servers refuse a Host that differs from that. */
    private static HttpRequest route(HttpRequest request, URI address, Exchange<?> exchange) {
        HttpRequest.Builder routed =
                HttpRequest.newBuilder(request, (name, value) -> true).uri(address);
        request.timeout().ifPresent(timeout -> routed.timeout(exchange.remaining()));
        request.bodyPublisher().ifPresent(body -> routed.method(request.method(), noteUse(body, exchange)));
        URI uri = request.uri();
        if (request.headers().firstValue("Host").isPresent()) {
            routed.version(Version.HTTP_1_1);
        } else if (ALLOWS_HOST && request.version().orElse(null) != Version.HTTP_2) {
            routed.version(Version.HTTP_1_1)
                    .setHeader("Host", uri.getHost() + (uri.getPort() < 0 ? "" : ":" + uri.getPort()));
        }
        return routed.build();
    }

    private static HttpRequest.BodyPublisher noteUse(HttpRequest.BodyPublisher body, Exchange<?> exchange) {
        return new HttpRequest.BodyPublisher() {
            @Override
            public long contentLength() {
                return body.contentLength();
            }

            @Override
            public void subscribe(Flow.Subscriber<? super ByteBuffer> subscriber) {
                exchange.hasSentBody = true;
                body.subscribe(subscriber);
            }
        };
    }

    private static boolean allowsHost() {
        try {
            HttpRequest.newBuilder().setHeader("Host", "service");
            return true;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    @Override
    public Optional<CookieHandler> cookieHandler() {
        return base.cookieHandler();
    }

    @Override
    public Optional<Duration> connectTimeout() {
        return base.connectTimeout();
    }

    @Override
    public Redirect followRedirects() {
        return base.followRedirects();
    }

    @Override
    public Optional<ProxySelector> proxy() {
        return base.proxy();
    }

    @Override
    public SSLContext sslContext() {
        return base.sslContext();
    }

    @Override
    public SSLParameters sslParameters() {
        return base.sslParameters();
    }

    @Override
    public Optional<Authenticator> authenticator() {
        return base.authenticator();
    }

    @Override
    public Version version() {
        return base.version();
    }

    @Override
    public Optional<Executor> executor() {
        return base.executor();
    }
}
