package synod.spring;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.springframework.cloud.client.DefaultServiceInstance;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;
import synod.ErrorCode;
import synod.Instance;
import synod.Node;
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

    private final SynodClient client;
    private final Runnable onChange;
    /** They end with the client, and its limit on watches bounds their number. */
    private final Map<String, CompletableFuture<Resolver>> resolvers = new ConcurrentHashMap<>();

    private final AtomicBoolean followsServices = new AtomicBoolean();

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
            } else {
                resolvers.remove(service);
                loading.completeExceptionally(error);
            }
        });
        return loading;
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

    /** Few users may read all services, so only an application that asks for them watches them. */
    private List<String> services() {
        if (!followsServices.getAndSet(true)) {
            client.watchAsync(
                            "/services", WatchOption.children(), WatchOption.withoutData(), WatchOption.inBackground())
                    .thenAccept(this::follow);
        }
        try {
            return client.list("/services").children().stream().map(Node::name).toList();
        } catch (SynodException e) {
            if (e.code() == ErrorCode.NOT_FOUND) {
                return List.of();
            }
            throw e;
        }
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
