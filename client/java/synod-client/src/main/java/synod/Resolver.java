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
    private static final Targets NONE = Targets.of(List.of(), "");

    final Core core;
    final String service;
    final Balancer balancer = new Balancer();

    private final String path;
    private final String host;
    private final Catalog catalog;
    private final LocalCopy<Targets> copy;
    private final Notice<Void> available;
    /** The core's count, as of the latest state. */
    private int ensemble;
    /** See {@link #keepsMissing}. */
    private long graceEnd = Long.MIN_VALUE;

    private Resolver(Core core, String service, ResolverOption[] options) {
        this.core = core;
        this.service = service;
        ensemble = core.ensemble;
        path = Text.servicePath(service);
        host = hostOf(service);
        String zone = Stream.of(options)
                .map(option -> option.zone)
                .reduce("", (earlier, later) -> Text.orElse(later, earlier));
        Predicate<Instance> filter =
                Stream.of(options).map(option -> option.filter).reduce(instance -> true, Predicate::and);
        catalog = new Catalog(core.threads, path, filter, zone);
        copy = new LocalCopy<>(
                core, new LocalCopy.Source("resolve", service, path, WatchOption.children()), NONE, this::apply);
        available = new Notice<>(
                core,
                "resolve",
                service,
                scope -> copy.until(scope, latest -> !latest.value().isEmpty()));
    }

    private static String hostOf(String service) {
        boolean isHost =
                service.matches("([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?\\.)*[A-Za-z]([A-Za-z0-9-]*[A-Za-z0-9])?")
                        || Endpoint.literal(service) != null;
        return isHost ? service : service.replaceAll("[._]", "-").replaceAll("^-+|-+$", "");
    }

    static Step<Resolver> open(Core core, Scope scope, String service, ResolverOption... options) {
        Resolver resolver = new Resolver(core, service, options);
        return resolver.copy
                .start(scope, List.of(options).contains(ResolverOption.inBackground()))
                .map(started -> resolver);
    }

    /**
     * Reports whether a state that arrives now must keep the instances that it lacks. After a restore they get one session
     * timeout to register again, and then another state decides.
     */
    private boolean keepsMissing() {
        if (ensemble != core.ensemble) {
            ensemble = core.ensemble;
            graceEnd = Clock.now() + core.settings.sessionTimeout;
        }
        boolean isInGrace = Clock.now() < graceEnd;
        if (isInGrace) {
            copy.reloadAt(graceEnd);
        }
        return isInGrace;
    }

    private Step<Targets> apply(Scope scope, List<Event> events) {
        if (events.stream().anyMatch(Event::isState)) {
            catalog.keepsMissing = keepsMissing();
        }
        return scope.offload(() -> {
                    events.forEach(catalog::apply);
                    return catalog.needsStat ? null : catalog.usable();
                })
                .then(targets -> targets != null ? Step.of(targets) : readStat(scope));
    }

    private Step<Targets> readStat(Scope scope) {
        return new Reads(core, scope, ReadOption.atLeast(0), ReadOption.withoutData())
                .get(path)
                .ignore(ErrorCode.NOT_FOUND)
                .then(node -> scope.offload(() -> {
                    catalog.service = node == null ? null : node.stat();
                    catalog.needsStat = false;
                    return catalog.usable();
                }));
    }

    /** Returns the usable instances of all zones, sorted by ID. */
    public List<Instance> instances() {
        LocalCopy.View<Targets> view = copy.view();
        return view.isClosed() ? List.of() : view.value().instances();
    }

    /** Returns why the copy may be out of date, such as NO_QUORUM, DENIED or CLOSED. */
    public Optional<SynodException> problem() {
        return copy.problem();
    }

    /** Returns a future of the next change of the service. Call it before {@link #instances}, so that none is missed. */
    public CompletableFuture<Void> whenChanged() {
        return copy.whenChanged();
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
    Targets targets() {
        LocalCopy.View<Targets> view = copy.view();
        if (view.isClosed() || view.value().isEmpty()) {
            throw ErrorCode.NO_INSTANCE.causedBy(view.problem()).named("resolve", service);
        }
        return view.value();
    }

    /**
     * Returns a usable instance, each in proportion to its weight, or fails with NO_INSTANCE. While there are others, it
     * leaves out those that have failed for {@link #connect} or an HTTP client in the last ten seconds. Of the rest, it
     * takes those of {@link ResolverOption#preferZone} if there are any.
     */
    public Instance pick() {
        return balancer.pick(targets());
    }

    /** Connects to an instance, and tries the others if that fails. An interrupt during its I/O closes the socket. */
    public Socket connect() throws IOException {
        for (Targets untried = targets(); ; ) {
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
     * HEAD. After an error, or a cancellation after a second or more, the resolver avoids the instance: briefly after a rare
     * error, and for up to ten seconds after several. Give requests a timeout, so that an instance that hangs is noticed.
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
        copy.close();
    }
}
