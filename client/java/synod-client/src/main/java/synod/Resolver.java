package synod;

import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Keeps a local copy of a service's usable instances, so it works while the ensemble is unavailable. Usable instances are
 * PASSING or WARNING. Silent ones count only if the service has no others, or if an operator has set its brake and that
 * holds.
 */
public final class Resolver implements AutoCloseable {
    /** An immutable state. Its problem says why it is not updated, or is null. */
    private record View(Balancer.Targets targets, SynodException problem) {}

    private static final Balancer.Targets NONE = Balancer.Targets.of(List.of());

    final Core core;
    final String service;
    final Balancer balancer = new Balancer();

    private final String path;
    private final String host;
    private final Predicate<Instance> filter;
    private final Signal changed;
    private final Notice<Void> nextChange;
    private final Notice<Void> available;
    private final Scope life;
    private final Backoff retries = new Backoff();
    private volatile View view = new View(NONE, ErrorCode.NO_QUORUM.error("the service has not been loaded yet"));
    private Watch watch;
    private Catalog catalog;
    private boolean isClosed;

    private Resolver(Core core, String service, ResolverOption[] options) {
        this.core = core;
        this.service = service;
        path = Text.servicePath(service);
        host = hostOf(service);
        filter = Stream.of(options).map(option -> option.filter).reduce(instance -> true, Predicate::and);
        changed = new Signal(core);
        nextChange = new Notice<>(core, "resolve", service, scope -> {
            View known = view;
            return until(scope, latest -> latest != known);
        });
        available = new Notice<>(core, "resolve", service, scope -> until(scope, latest -> !latest.targets.isEmpty()));
        life = new Scope(core);
    }

    private static String hostOf(String service) {
        boolean isHost =
                service.matches("([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?\\.)*[A-Za-z]([A-Za-z0-9-]*[A-Za-z0-9])?")
                        || Endpoint.literal(service) != null;
        return isHost ? service : service.replaceAll("[._]", "-").replaceAll("^-+|-+$", "");
    }

    static Step<Resolver> open(Core core, Scope scope, String service, ResolverOption... options) {
        core.checkOpen();
        Resolver resolver = new Resolver(core, service, options);
        Step<Void> first =
                List.of(options).contains(ResolverOption.inBackground()) ? Step.of(null) : resolver.update(scope);
        return first.onFailure(error -> resolver.stop()).map(loaded -> {
            resolver.follow();
            return resolver;
        });
    }

    /** Waits for events, and publishes one view for all that have arrived. Without a watch, it loads the service. */
    private Step<Void> update(Scope scope) {
        if (watch == null) {
            return Watch.open(
                            core,
                            scope,
                            path,
                            WatchOption.children(),
                            WatchOption.initialState(),
                            WatchOption.MAY_BE_LOCAL)
                    .then(opened -> {
                        watch = opened;
                        catalog = new Catalog(core.threads, path, filter);
                        return update(scope);
                    });
        }
        Catalog copy = catalog;
        return watch.takeAll(scope, events -> events)
                .then(events -> scope.offload(() -> {
                    events.forEach(copy::apply);
                    return copy.needsStat ? null : Balancer.Targets.of(copy.usable());
                }))
                .then(targets -> targets != null ? Step.of(targets) : readStat(scope, copy))
                .map(targets -> {
                    retries.reset();
                    publish(new View(targets, null));
                    return null;
                });
    }

    private Step<Balancer.Targets> readStat(Scope scope, Catalog copy) {
        return new Reads(core, scope, ReadOption.atLeast(0), ReadOption.withoutData())
                .get(path)
                .ignore(ErrorCode.NOT_FOUND)
                .then(node -> scope.offload(() -> {
                    copy.service = node == null ? null : node.stat();
                    copy.needsStat = false;
                    return Balancer.Targets.of(copy.usable());
                }));
    }

    private void follow() {
        Step.repeat(() -> update(life)).onDone((never, error) -> {
            if (life.isCancelled() || core.isClosed) {
                stop();
                return;
            }
            stopWatch();
            if (view.problem == null || !view.problem.getMessage().equals(error.getMessage())) {
                publish(new View(view.targets, error));
            }
            life.sleep(retries.after(error.named("resolve", service), core.threads))
                    .onDone((slept, cancelled) -> follow());
        });
    }

    private void publish(View next) {
        if (!isClosed) {
            view = next;
            changed.fire();
        }
    }

    private void stopWatch() {
        if (watch != null) {
            watch.stop();
            watch = null;
        }
    }

    private void stop() {
        publish(new View(NONE, ErrorCode.CLOSED.error()));
        isClosed = true;
        life.cancel(view.problem);
        stopWatch();
    }

    /** Returns the usable instances, sorted by ID. */
    public List<Instance> instances() {
        return view.targets.instances();
    }

    /** Returns why the copy may be out of date, such as NO_QUORUM, DENIED or CLOSED. */
    public Optional<SynodException> problem() {
        return Optional.ofNullable(core.read(() -> SynodException.first(view.problem, core.problem())));
    }

    /** Returns a future of the next change of the service. Call it before {@link #instances}, so that none is missed. */
    public CompletableFuture<Void> whenChanged() {
        return nextChange.future();
    }

    private Step<Void> until(Scope scope, Predicate<View> condition) {
        return scope.until(changed, () -> {
            SynodException.throwIfAny(isClosed ? view.problem : null);
            return condition.test(view);
        });
    }

    /** Waits until there is a usable instance, or fails with TIMEOUT. */
    public void awaitInstance(Duration timeout) {
        available.await(Clock.nanos(timeout));
    }

    /** Returns a future that completes when there is a usable instance. */
    public CompletableFuture<Void> whenAvailable() {
        return available.future();
    }

    /** Needs no lock. */
    Balancer.Targets targets() {
        View current = view;
        if (current.targets.isEmpty()) {
            throw ErrorCode.NO_INSTANCE.causedBy(current.problem).named("resolve", service);
        }
        return current.targets;
    }

    /**
     * Returns a usable instance, each in proportion to its weight, or fails with NO_INSTANCE. While there are others, it
     * leaves out those that have failed for {@link #connect} or an HTTP client in the last ten seconds.
     */
    public Instance pick() {
        return balancer.pick(targets());
    }

    /** Connects to an instance, and tries the others if that fails. An interrupt during its I/O closes the socket. */
    public Socket connect() throws IOException {
        for (Balancer.Targets untried = targets(); ; ) {
            Instance instance = balancer.begin(untried);
            try {
                Socket socket = core.serviceNames
                        .connect(instance.endpoint(), 0, Balancer.CONNECT_TIMEOUT)
                        .socket();
                balancer.report(instance, true);
                return socket;
            } catch (IOException e) {
                if (Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                balancer.report(instance, false);
                untried = untried.without(instance);
                if (untried.isEmpty()) {
                    throw e;
                }
            }
        }
    }

    /**
     * Returns the host that stands for the service in URIs and certificates. That is its name, unless Java refuses the name
     * as a host: underscores and dots then become hyphens, so my_api is my-api.
     */
    public String host() {
        return host;
    }

    boolean isHostOf(URI uri) {
        return host.equalsIgnoreCase(uri.getHost());
    }

    /** Like {@link #httpClient(HttpClient)}, with Java's default settings. */
    public HttpClient httpClient() {
        return httpClient(HttpClient.newHttpClient());
    }

    /**
     * Returns a client that picks an instance for each request or WebSocket whose host is {@link #host}, as in
     * http://web/path. It has the settings of base, but uses no proxy and follows no redirect. It passes other requests to
     * base, so the clients of several services can be nested. Create one and keep it.
     *
     * <p>A request goes to another instance only if connecting fails, which includes Java's own second attempt at a GET or
     * HEAD. After an error, or a cancellation after a second or more, the resolver avoids the instance for ten seconds,
     * and then until a single request to it succeeds. Give requests a timeout, so that an instance that hangs is noticed.
     * With HTTPS, the certificate must be valid for the service's name.
     *
     * <p>Java sets the header Host to the instance's IP address and port. For virtual hosts, include "host" in the system
     * property jdk.httpclient.allowRestrictedHeaders. Requests then have the service's name and use HTTP/1.1, except those
     * that ask for HTTP/2 themselves.
     */
    public HttpClient httpClient(HttpClient base) {
        return new BalancingHttpClient(this, base);
    }

    /** Stops the resolver, which then has no instances. It does not block. */
    @Override
    public void close() {
        core.locked(this::stop);
    }
}
