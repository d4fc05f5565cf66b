package synod.spring;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.apache.commons.logging.LogFactory;
import org.springframework.cloud.client.DefaultServiceInstance;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import synod.ErrorCode;
import synod.Instance;
import synod.ReadOption;
import synod.Resolver;
import synod.StatusChange;
import synod.SynodClient;
import synod.SynodException;
import synod.Watch;
import synod.WatchOption;

/** Gives Spring Cloud the usable instances of services. Only the first lookup of a service waits for the ensemble. */
final class Discovery {
    private static final String DESCRIPTION = "Synod";
    /** Lets instances that the application's properties list take precedence. */
    private static final int ORDER = DiscoveryClient.DEFAULT_ORDER + 1;

    private static final long POLL_SECONDS = 10;
    private static final long LIST_SECONDS = 10;

    private final SynodClient client;
    private final Runnable onChange;
    /** They end with the client, and its limit on watches bounds their number. */
    private final Map<String, CompletableFuture<Resolver>> resolvers = new ConcurrentHashMap<>();

    private final AtomicBoolean followsServices = new AtomicBoolean();
    private final List<BiConsumer<String, Resolver>> resolverListeners = new CopyOnWriteArrayList<>();
    /** Null until the first attempt to list them has ended. */
    private volatile List<String> lastServices;

    /** Calls onChange whenever one of its earlier answers may be out of date, or a failed lookup may now succeed. */
    Discovery(SynodClient client, Runnable onChange) {
        this.client = client;
        this.onChange = onChange;
        client.onStatusChange(change -> {
            if (change.kind() == StatusChange.Kind.CONNECTED) {
                onChange.run();
            }
        });
    }

    /** Callers share the future, so they must not cancel it. A failed load is not kept. */
    private CompletableFuture<Resolver> resolver(String service) {
        CompletableFuture<Resolver> resolver = resolvers.get(service);
        if (resolver != null) {
            return resolver;
        }
        CompletableFuture<Resolver> loading = new CompletableFuture<>();
        resolver = resolvers.putIfAbsent(service, loading);
        if (resolver != null) {
            return resolver;
        }
        client.resolveAsync(service).whenComplete((loaded, error) -> {
            if (error == null) {
                follow(loaded);
                loading.complete(loaded);
                resolverListeners.forEach(listener -> listener.accept(service, loaded));
            } else {
                resolvers.remove(service);
                loading.completeExceptionally(error);
            }
        });
        return loading;
    }

    /** Passes on each service that is loaded, now or later, at least once. */
    void forEachResolver(BiConsumer<String, Resolver> listener) {
        resolverListeners.add(listener);
        resolvers.forEach((service, loading) -> loading.thenAccept(resolver -> listener.accept(service, resolver)));
    }

    private void follow(Resolver resolver) {
        resolver.whenChanged().thenRunAsync(() -> follow(resolver));
        onChange.run();
    }

    /** Without the permission to watch, this becomes polling. */
    private void follow(Watch services) {
        services.nextAsync().whenComplete((event, error) -> {
            if (!(error instanceof SynodException refusal && refusal.code() == ErrorCode.CLOSED)) {
                onChange.run();
                CompletableFuture.delayedExecutor(error == null ? 0 : POLL_SECONDS, TimeUnit.SECONDS)
                        .execute(() -> follow(services));
            }
        });
    }

    private static List<ServiceInstance> instances(String service, Resolver resolver) {
        return resolver.instances().stream()
                .map(instance -> convert(service, instance))
                .toList();
    }

    /** Spring's balancers read the weight and the zone from the metadata, and its URIs need IPv6 hosts in brackets. */
    static ServiceInstance convert(String service, Instance instance) {
        Map<String, String> metadata = new HashMap<>(instance.metadata());
        metadata.putIfAbsent("weight", Integer.toString(instance.weight()));
        if (!instance.zone().isEmpty()) {
            metadata.put("zone", instance.zone());
        }
        String host = instance.hostPort().substring(0, instance.hostPort().lastIndexOf(':'));
        boolean isSecure = Boolean.parseBoolean(metadata.get("secure"));
        return new DefaultServiceInstance(instance.id(), service, host, instance.port(), isSecure, metadata);
    }

    /**
     * Needs no quorum, and returns the last list without a member: Gateway does not start if this fails. Few users may read
     * all services, so only an application that asks for them watches them.
     */
    private List<String> services() {
        if (!followsServices.getAndSet(true)) {
            client.watchAsync(
                            "/services", WatchOption.children(), WatchOption.withoutData(), WatchOption.inBackground())
                    .thenAccept(this::follow);
        }
        if (lastServices != null && client.status().endpoint().isEmpty()) {
            return lastServices;
        }
        try {
            lastServices = client.servicesAsync(ReadOption.local())
                    .orTimeout(LIST_SECONDS, TimeUnit.SECONDS)
                    .join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof SynodException refusal && refusal.code() == ErrorCode.DENIED) {
                throw refusal;
            }
            Throwable reason =
                    client.status().problem().map(Throwable.class::cast).orElse(e.getCause());
            LogFactory.getLog(Discovery.class).warn("using the last list of services: " + reason);
            lastServices = lastServices == null ? List.of() : lastServices;
            onChange.run(); // a member that is only slow causes no other heartbeat
        }
        return lastServices;
    }

    /** Returns why one of the local copies may be out of date. */
    Optional<SynodException> problem() {
        return resolvers.values().stream()
                .filter(resolver -> resolver.isDone() && !resolver.isCompletedExceptionally())
                .flatMap(resolver -> resolver.join().problem().stream())
                .findFirst();
    }

    final class Blocking implements DiscoveryClient {
        @Override
        public String description() {
            return DESCRIPTION;
        }

        @Override
        public int getOrder() {
            return ORDER;
        }

        @Override
        public List<ServiceInstance> getInstances(String service) {
            return instances(service, resolver(service).join());
        }

        @Override
        public List<String> getServices() {
            return services();
        }

        /** Sends no request: the default lists all services. HealthReport covers the connection. */
        @Override
        public void probe() {}
    }

    /** The same lookups without blocking. The balancer uses these if WebClient is on the class path. */
    final class Reactive implements ReactiveDiscoveryClient {
        @Override
        public String description() {
            return DESCRIPTION;
        }

        @Override
        public int getOrder() {
            return ORDER;
        }

        @Override
        public Flux<ServiceInstance> getInstances(String service) {
            return Mono.fromFuture(() -> resolver(service), true)
                    .flatMapIterable(resolver -> instances(service, resolver));
        }

        @Override
        public Flux<String> getServices() {
            return Flux.defer(() -> Flux.fromIterable(services())).subscribeOn(Schedulers.boundedElastic());
        }

        @Override
        public Mono<Void> reactiveProbe() {
            return Mono.empty();
        }
    }
}
