package synod;

import java.io.IOException;
import java.net.Authenticator;
import java.net.ConnectException;
import java.net.CookieHandler;
import java.net.InetAddress;
import java.net.ProxySelector;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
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
        if (resolver.service.matches(
                "([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\\.(?!$)|$))+")) { // no other is a URI's host
            parameters.setServerNames(List.of(new SNIHostName(resolver.service)));
        }
        // After a redirect, a failure to connect would no longer mean that the request was not received.
        Builder builder = HttpClient.newBuilder()
                .followRedirects(Redirect.NEVER)
                .proxy(Builder.NO_PROXY)
                .version(base.version())
                .connectTimeout(base.connectTimeout().orElse(HANDSHAKE_TIMEOUT))
                .sslContext(ServiceTls.wrap(base.sslContext(), resolver.service))
                .sslParameters(parameters);
        base.executor().ifPresent(builder::executor);
        base.authenticator().ifPresent(builder::authenticator);
        base.cookieHandler().ifPresent(builder::cookieHandler);
        direct = builder.build();
    }

    private boolean isForService(HttpRequest request) {
        return resolver.service.equalsIgnoreCase(request.uri().getHost());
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
        try {
            Exchange<T> exchange = new Exchange<>(request, routed -> direct.sendAsync(routed, handler, pushes));
            exchange.attempt(resolver.targets());
            return exchange.result;
        } catch (SynodException e) {
            return CompletableFuture.failedFuture(new ConnectException(e.getMessage()).initCause(e));
        }
    }

    /** One request, with its attempts at different instances. */
    private final class Exchange<T> {
        final CompletableFuture<HttpResponse<T>> result = new CompletableFuture<>();
        private final HttpRequest request;
        private final Function<HttpRequest, CompletableFuture<HttpResponse<T>>> sender;
        private final long deadline;
        /** Of the current attempt. */
        private volatile Instance instance;
        /** An error of connecting may then come from the body's own source. */
        private volatile boolean hasSentBody;

        Exchange(HttpRequest request, Function<HttpRequest, CompletableFuture<HttpResponse<T>>> sender) {
            this.request = request;
            this.sender = sender;
            deadline = Clock.monotonic() + request.timeout().map(Clock::nanos).orElse(Clock.NEVER);
            result.whenComplete((response, error) -> {
                if (error instanceof TimeoutException) { // from orTimeout()
                    resolver.balancer.report(instance, false);
                }
            });
        }

        void attempt(Balancer.Targets untried) {
            Instance target = resolver.balancer.begin(untried);
            instance = target;
            addressOf(target).thenCompose(this::sendTo).whenComplete((response, wrapped) -> {
                Throwable error = wrapped instanceof CompletionException ? wrapped.getCause() : wrapped;
                if (result.isDone()) {
                    return; // a caller that cancels says nothing about the instance
                }
                resolver.balancer.report(target, error == null);
                if (error == null) {
                    result.complete(response);
                } else if (isUnsent(error)
                        && !hasSentBody
                        && untried.instances().size() > 1
                        && Clock.monotonic() < deadline) {
                    attempt(untried.without(target));
                } else {
                    result.completeExceptionally(error);
                }
            });
        }

        /** Resolves a name here, because Java would send it as SNI and accept a certificate for it. */
        private CompletableFuture<Endpoint> addressOf(Instance target) {
            if (Endpoint.literal(target.address()) != null) {
                return CompletableFuture.completedFuture(target.endpoint());
            }
            return CompletableFuture.supplyAsync(() -> lookUp(target), resolver.core.threads::start);
        }

        private Endpoint lookUp(Instance target) {
            long timeout = Math.min(Balancer.CONNECT_TIMEOUT, deadline - Clock.monotonic());
            try {
                List<InetAddress> addresses = resolver.core.serviceNames.resolve(target.address(), timeout);
                return new Endpoint(addresses.get(0).getHostAddress(), target.port());
            } catch (IOException e) {
                throw new CompletionException(e);
            }
        }

        private CompletableFuture<HttpResponse<T>> sendTo(Endpoint address) {
            if (result.isDone()) {
                return result;
            }
            URI uri = request.uri();
            String query = uri.getRawQuery() == null ? "" : "?" + uri.getRawQuery();
            HttpRequest.Builder routed = HttpRequest.newBuilder(request, (name, value) -> true)
                    .uri(URI.create(uri.getScheme() + "://" + address + uri.getRawPath() + query));
            request.timeout()
                    .ifPresent(timeout -> routed.timeout(Duration.ofNanos(Math.max(deadline - Clock.monotonic(), 1))));
            request.bodyPublisher().ifPresent(body -> routed.method(request.method(), noteUse(body)));
            if (ALLOWS_HOST && request.headers().firstValue("Host").isEmpty()) {
                routed.setHeader("Host", uri.getHost() + (uri.getPort() < 0 ? "" : ":" + uri.getPort()));
            }
            CompletableFuture<HttpResponse<T>> sent = sender.apply(routed.build());
            result.whenComplete((response, error) -> {
                if (!sent.isDone()) {
                    sent.cancel(true);
                }
            });
            return sent;
        }

        private HttpRequest.BodyPublisher noteUse(HttpRequest.BodyPublisher body) {
            return new HttpRequest.BodyPublisher() {
                @Override
                public long contentLength() {
                    return body.contentLength();
                }

                @Override
                public void subscribe(Flow.Subscriber<? super ByteBuffer> subscriber) {
                    hasSentBody = true;
                    body.subscribe(subscriber);
                }
            };
        }
    }

    private static boolean allowsHost() {
        try {
            HttpRequest.newBuilder().setHeader("Host", "service");
            return true;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    private static boolean isUnsent(Throwable error) {
        return error instanceof ConnectException
                || error instanceof HttpConnectTimeoutException
                || error instanceof UnknownHostException
                || error instanceof SSLHandshakeException;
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
