package synod;

import static synod.Clock.SECOND;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.WebSocketHandshakeException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import javax.net.ssl.SSLHandshakeException;

/** One HTTP request or WebSocket handshake, with its attempts at different instances. */
abstract class Exchange<T> {
    /** A caller that gives up after this long has probably timed out, as Spring's clients do by cancelling. */
    static final long SLOW = SECOND;

    private record Attempt(Instance target, long began) {}

    /** An error of connecting may then come from the body's own source. */
    volatile boolean hasSentBody;

    private final Resolver resolver;
    private final URI uri;
    private final long deadline;
    private final CompletableFuture<T> result = new Stage<>();
    /** The attempt whose outcome has not been reported, or null. */
    private final AtomicReference<Attempt> current = new AtomicReference<>();

    /** As in java.net.http, cancelling a dependent stage cancels the request. */
    private final class Stage<U> extends CompletableFuture<U> {
        @Override
        public <V> CompletableFuture<V> newIncompleteFuture() {
            return new Stage<>();
        }

        @Override
        public boolean completeExceptionally(Throwable error) {
            if (this == result) {
                reportUnfinished(error);
            }
            return super.completeExceptionally(error);
        }

        @Override
        public boolean cancel(boolean mayInterruptIfRunning) {
            if (this == result) {
                reportUnfinished(null);
            }
            boolean isCancelled = super.cancel(mayInterruptIfRunning);
            if (isCancelled && mayInterruptIfRunning) {
                result.completeExceptionally(new CancellationException());
            }
            return isCancelled;
        }
    }

    Exchange(Resolver resolver, URI uri, long timeout) {
        this.resolver = resolver;
        this.uri = uri;
        deadline = Clock.monotonic() + timeout;
    }

    /** Starts an attempt, with the address of an instance in the URI. */
    abstract CompletableFuture<T> send(URI routed);

    /** Ends an attempt whose caller has given up. */
    void abort(CompletableFuture<T> sent) {
        sent.cancel(true);
    }

    final Duration remaining() {
        return Duration.ofNanos(Math.max(deadline - Clock.monotonic(), 1));
    }

    final CompletableFuture<T> start() {
        try {
            attempt(resolver.targets());
        } catch (SynodException e) {
            return CompletableFuture.failedFuture(new ConnectException(e.getMessage()).initCause(e));
        }
        result.whenComplete((response, error) -> reportUnfinished(error));
        return result;
    }

    /** The caller has given up. After a timeout or a cancellation this runs before it wakes, and so before its retry. */
    private void reportUnfinished(Throwable error) {
        Attempt unfinished = current.getAndSet(null);
        if (unfinished != null && (error instanceof TimeoutException || Clock.monotonic() - unfinished.began >= SLOW)) {
            resolver.balancer.report(unfinished.target, false);
        }
    }

    private void attempt(Targets untried) {
        Instance target = resolver.balancer.begin(untried);
        current.set(new Attempt(target, Clock.monotonic()));
        addressOf(target).thenCompose(this::sendTo).whenComplete((response, wrapped) -> {
            Throwable error = wrapped instanceof CompletionException ? wrapped.getCause() : wrapped;
            if (result.isDone()) {
                return;
            }
            current.set(null);
            resolver.balancer.report(target, error == null || isAnswer(error));
            if (error == null) {
                result.complete(response);
            } else if (isUnsent(error) && !hasSentBody && untried.all.size > 1 && Clock.monotonic() < deadline) {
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
        return CompletableFuture.supplyAsync(() -> lookUp(target), resolver.core.lookups::start);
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

    private CompletableFuture<T> sendTo(Endpoint address) {
        if (result.isDone()) {
            return result;
        }
        String query = uri.getRawQuery() == null ? "" : "?" + uri.getRawQuery();
        CompletableFuture<T> sent = send(URI.create(uri.getScheme() + "://" + address + uri.getRawPath() + query));
        result.whenComplete((response, error) -> {
            if (error != null || !sent.isDone()) {
                abort(sent);
            }
        });
        return sent;
    }

    /** An instance that refuses a WebSocket has responded with a status code, and those do not count. */
    private static boolean isAnswer(Throwable error) {
        return error instanceof WebSocketHandshakeException;
    }

    private static boolean isUnsent(Throwable error) {
        return error instanceof ConnectException
                || error instanceof HttpConnectTimeoutException
                || error instanceof UnknownHostException
                || error instanceof SSLHandshakeException;
    }
}
