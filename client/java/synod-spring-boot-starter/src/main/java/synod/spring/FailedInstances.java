package synod.spring;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiPredicate;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.loadbalancer.CompletionContext;
import org.springframework.cloud.client.loadbalancer.LoadBalancerLifecycle;
import org.springframework.cloud.client.loadbalancer.Request;
import org.springframework.cloud.client.loadbalancer.Response;
import org.springframework.cloud.client.loadbalancer.RetryableRequestContext;
import org.springframework.cloud.loadbalancer.core.DelegatingServiceInstanceListSupplier;
import org.springframework.cloud.loadbalancer.core.ServiceInstanceListSupplier;
import org.springframework.cloud.loadbalancer.core.ZonePreferenceServiceInstanceListSupplier;
import org.springframework.cloud.loadbalancer.support.LoadBalancerEnvironmentPropertyUtils;
import org.springframework.context.EnvironmentAware;
import org.springframework.core.env.Environment;
import reactor.core.publisher.Flux;

/**
 * Makes the balancer of one service avoid an instance in proportion to its recent failures, by the rule of
 * docs/reference/clients.md, "Failing instances". Afterwards it lets one trial through, but never a retry: attempts that time
 * out could otherwise alternate between instances that hang.
 *
 * <p>It filters the result of whichever supplier of instances the application has configured.
 */
final class FailedInstances
        implements LoadBalancerLifecycle<Object, Object, ServiceInstance>, BeanPostProcessor, EnvironmentAware {
    private static final long AVOID_MAX_NANOS = Duration.ofSeconds(10).toNanos();
    private static final long FORGET_NANOS = Duration.ofMinutes(10).toNanos();

    /**
     * The outcomes of an address's last 16 attempts: a set bit is a failure, and the lowest is the latest. The time and the
     * count of picks are those at which the latest failure ended or the latest trial began.
     */
    private record History(int outcomes, long since, long pick) {
        boolean hasJustFailed() {
            return (outcomes & 1) != 0;
        }

        int shifted() {
            return outcomes << 1 & 0xffff;
        }
    }

    private static final History CLEAN = new History(0, 0, 0);

    private final Map<String, History> failed = new ConcurrentHashMap<>();
    private final AtomicLong picks = new AtomicLong();
    private boolean isEnabled;

    @Override
    public void setEnvironment(Environment environment) {
        isEnabled = LoadBalancerEnvironmentPropertyUtils.trueOrMissingForClientOrDefault(
                environment, "retry.avoid-previous-instance");
    }

    /** With retries, Spring has a second supplier around the first. */
    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        return isEnabled && bean instanceof ServiceInstanceListSupplier supplier && !isFiltered(supplier)
                ? new Filter(supplier)
                : bean;
    }

    private static boolean isFiltered(ServiceInstanceListSupplier supplier) {
        return supplier instanceof Filter
                || supplier instanceof DelegatingServiceInstanceListSupplier outer && isFiltered(outer.getDelegate());
    }

    @Override
    public void onStart(Request<Object> request) {}

    @Override
    public void onStartRequest(Request<Object> request, Response<ServiceInstance> chosen) {
        if (chosen != null && chosen.hasServer()) {
            failed.computeIfPresent(
                    address(chosen.getServer()),
                    (address, history) -> history.hasJustFailed() ? startingNow(history.outcomes) : history);
        }
    }

    @Override
    public void onComplete(CompletionContext<Object, ServiceInstance, Object> attempt) {
        Response<ServiceInstance> chosen = attempt.getLoadBalancerResponse();
        if (chosen == null || !chosen.hasServer()) {
            return;
        }
        if (attempt.status() == CompletionContext.Status.FAILED) {
            noteFailure(chosen.getServer());
        } else if (attempt.status() == CompletionContext.Status.SUCCESS) {
            failed.computeIfPresent(
                    address(chosen.getServer()),
                    (address, history) -> history.shifted() == 0
                            ? null
                            : new History(history.shifted(), history.since, history.pick));
        }
    }

    private History startingNow(int outcomes) {
        return new History(outcomes, System.nanoTime(), picks.get());
    }

    private void noteFailure(ServiceInstance instance) {
        long now = System.nanoTime();
        failed.values().removeIf(history -> now - history.since > FORGET_NANOS);
        failed.compute(
                address(instance), (address, history) -> startingNow(history == null ? 1 : history.shifted() | 1));
    }

    private History historyOf(ServiceInstance instance) {
        return failed.getOrDefault(address(instance), CLEAN);
    }

    /** Returns Long.MAX_VALUE for an instance that works. */
    private long nanosSinceFailure(ServiceInstance instance) {
        History history = historyOf(instance);
        return history.hasJustFailed() ? System.nanoTime() - history.since : Long.MAX_VALUE;
    }

    private boolean mayTakeFirstAttempt(ServiceInstance instance, int instanceCount) {
        History history = historyOf(instance);
        return nanosSinceFailure(instance) > AVOID_MAX_NANOS
                || picks.get() - history.pick > (1L << 3 * Integer.bitCount(history.outcomes)) + instanceCount;
    }

    private static String address(ServiceInstance instance) {
        return instance.getHost() + ":" + instance.getPort();
    }

    private final class Filter extends DelegatingServiceInstanceListSupplier {
        Filter(ServiceInstanceListSupplier delegate) {
            super(delegate);
        }

        /** Balancers pass a request. Other callers, such as Spring's statistics, get all instances. */
        @Override
        public Flux<List<ServiceInstance>> get() {
            return delegate.get();
        }

        @Override
        @SuppressWarnings("rawtypes") // as in Spring's interface
        public Flux<List<ServiceInstance>> get(Request request) {
            ServiceInstance previous = request != null && request.getContext() instanceof RetryableRequestContext retry
                    ? retry.getPreviousServiceInstance()
                    : null;
            // Spring reports a response with a retryable status as a success.
            if (previous != null && !historyOf(previous).hasJustFailed()) {
                noteFailure(previous);
            }
            picks.incrementAndGet();
            BiPredicate<ServiceInstance, Integer> isAvailable = previous == null
                    ? FailedInstances.this::mayTakeFirstAttempt
                    : (instance, count) -> nanosSinceFailure(instance) > FORGET_NANOS;
            return delegate.get(request).concatMap(preferred -> {
                if (delegate instanceof ZonePreferenceServiceInstanceListSupplier zoned
                        && preferred.stream().noneMatch(instance -> isAvailable.test(instance, preferred.size()))) {
                    return zoned.getDelegate().get(request).take(1).map(all -> select(all, isAvailable));
                }
                return Flux.just(select(preferred, isAvailable));
            });
        }

        /** If all have failed, they take turns. */
        private List<ServiceInstance> select(
                List<ServiceInstance> instances, BiPredicate<ServiceInstance, Integer> isAvailable) {
            if (failed.isEmpty()) {
                return instances; // Spring expands a weighted list lazily
            }
            List<ServiceInstance> available = instances.stream()
                    .filter(instance -> isAvailable.test(instance, instances.size()))
                    .toList();
            return available.isEmpty()
                    ? instances.stream().max(Comparator.comparingLong(FailedInstances.this::nanosSinceFailure)).stream()
                            .toList()
                    : available;
        }
    }
}
