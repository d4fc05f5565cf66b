package synod.spring;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindingPostProcessor;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.cloud.context.properties.ConfigurationPropertiesBeans;
import org.springframework.cloud.context.refresh.ContextRefresher;
import org.springframework.cloud.context.scope.refresh.RefreshScope;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import synod.CacheOption;
import synod.ErrorCode;
import synod.Snapshot;
import synod.SynodClient;
import synod.SynodException;
import synod.TreeCache;

/** Keeps one import current with a tree cache, and refreshes the application when its properties change. */
final class ConfigFollower {
    private static final Log LOG = LogFactory.getLog(ConfigFollower.class);
    /** For {@link #findRefreshing}. */
    private static final List<ConfigFollower> RUNNING = new CopyOnWriteArrayList<>();

    private final ConfigImport imported;
    private final ConfigurableApplicationContext context;
    /** Null if the application has none. */
    private final ContextRefresher refresher;
    /** Null while it is stopped. */
    private volatile TreeCache cache;

    private volatile boolean isAccepted;
    private List<Map<String, Object>> applied;

    private ConfigFollower(ConfigImport imported, ConfigurableApplicationContext context) {
        this.imported = imported;
        this.context = context;
        refresher = context.getBeanProvider(ContextRefresher.class).getIfUnique();
        applied = imported.layers;
    }

    /**
     * A refresh by Spring Cloud, as for /actuator/refresh, runs a new ConfigLoader that has no access to the context. This gives
     * it the live import, so that it neither needs the ensemble nor replaces the last good values. Only the refresher's
     * monitor tells that apart from the start of another application in the same JVM.
     */
    static Optional<ConfigImport> findRefreshing(String path) {
        return RUNNING.stream()
                .filter(follower -> follower.refresher != null && Thread.holdsLock(follower.refresher))
                .map(follower -> follower.imported)
                .filter(imported -> imported.path.equals(path))
                .findFirst();
    }

    String path() {
        return imported.path;
    }

    /** Reports whether the values in effect are those in the ensemble. */
    boolean isCurrent() {
        TreeCache followed = cache;
        return isAccepted && followed != null && followed.problem().isEmpty();
    }

    private void start(SynodClient client) {
        TreeCache opened = client.cache(imported.path, CacheOption.inBackground());
        cache = opened;
        RUNNING.add(this);
        Thread thread = new Thread(() -> follow(opened), "synod-config");
        thread.setDaemon(true);
        thread.start();
    }

    private void stop() {
        RUNNING.remove(this);
        cache.close();
        cache = null;
    }

    /** Also wakes once a second, because an outage is no change of the cache. */
    private void follow(TreeCache followed) {
        Snapshot seen = null;
        ErrorCode reported = followed.problem().map(SynodException::code).orElse(null); // it is still loading
        while (true) {
            CompletableFuture<Void> changed = followed.whenChanged();
            SynodException problem = followed.problem().orElse(null);
            ErrorCode code = problem == null ? null : problem.code();
            if (code == ErrorCode.CLOSED) {
                return;
            }
            if (code != null && code != reported) {
                warn(problem.getMessage());
            }
            reported = code;
            Snapshot latest = followed.snapshot();
            if (latest != seen && latest.isLoaded()) {
                seen = latest;
                isAccepted = accept(latest);
            }
            changed.completeOnTimeout(null, 1, TimeUnit.SECONDS)
                    .exceptionally(closed -> null)
                    .join();
        }
    }

    private void warn(String reason) {
        LOG.warn("keeping the last good values of " + imported + ": " + reason);
    }

    private boolean accept(Snapshot snapshot) {
        List<Map<String, Object>> previous = applied;
        List<Map<String, Object>> next;
        try {
            next = imported.parse(snapshot);
        } catch (IllegalStateException e) {
            warn(e.getMessage());
            return false;
        }
        // Before Boot 4, restoring the previous values would leave the update's new keys in the beans.
        for (String bean : reboundBeans()) {
            if (!canBind(bean, next) && canBind(bean, previous)) {
                warn("the bean " + bean + " rejects a value of revision " + snapshot.revision());
                return false;
            }
        }
        Optional<String> failure = apply(next);
        if (failure.isPresent()) {
            apply(previous);
            warn("the refresh for revision " + snapshot.revision() + " has failed with " + failure.get());
        }
        return failure.isEmpty();
    }

    private List<String> reboundBeans() {
        ConfigurationPropertiesBeans beans =
                context.getBeanProvider(ConfigurationPropertiesBeans.class).getIfUnique();
        return beans == null ? List.of() : List.copyOf(beans.getBeanNames());
    }

    /** Binds a throwaway instance. Always false for a bean that needs more than its default constructor. */
    private boolean canBind(String bean, List<Map<String, Object>> layers) {
        imported.candidate.set(layers);
        try {
            Object fresh = BeanUtils.instantiateClass(AopProxyUtils.ultimateTargetClass(context.getBean(bean)));
            context.getBean(ConfigurationPropertiesBindingPostProcessor.class)
                    .postProcessBeforeInitialization(fresh, bean);
            return true;
        } catch (RuntimeException e) {
            return false;
        } finally {
            imported.candidate.remove();
        }
    }

    /** Does what Spring Cloud's refresh does after it has read its sources. Logs no names: a typo can put a value in one. */
    private Optional<String> apply(List<Map<String, Object>> next) {
        Set<String> names = changedNames(applied, next);
        if (names.isEmpty()) {
            return Optional.empty();
        }
        applied = next;
        synchronized (context.getEnvironment()) { // one refresh at a time
            imported.layers = next;
            try {
                context.publishEvent(new EnvironmentChangeEvent(context, names));
                context.getBeanProvider(RefreshScope.class).ifAvailable(RefreshScope::refreshAll);
            } catch (RuntimeException e) {
                return Optional.of(e.getClass().getName());
            }
        }
        LOG.info("refreshed " + names.size() + " of the properties from " + imported);
        return Optional.empty();
    }

    private static Set<String> changedNames(List<Map<String, Object>> before, List<Map<String, Object>> after) {
        Set<String> names = new TreeSet<>();
        for (int i = 0; i < before.size(); i++) {
            Set<String> both = new HashSet<>(before.get(i).keySet());
            both.addAll(after.get(i).keySet());
            for (String name : both) {
                if (!Objects.deepEquals(before.get(i).get(name), after.get(i).get(name))) {
                    names.add(name);
                }
            }
        }
        return names;
    }

    /** Follows all imports of an application while it runs. */
    static final class All implements SmartLifecycle {
        final List<ConfigFollower> followers;

        private final SynodClient client;
        private volatile boolean isRunning;

        All(SynodClient client, ConfigurableApplicationContext context) {
            this.client = client;
            followers = context.getEnvironment().getPropertySources().stream()
                    .flatMap(source ->
                            source.getSource() instanceof ConfigImport imported ? Stream.of(imported) : Stream.empty())
                    .distinct()
                    .map(imported -> new ConfigFollower(imported, context))
                    .toList();
        }

        @Override
        public void start() {
            followers.forEach(follower -> follower.start(client));
            isRunning = true;
        }

        @Override
        public void stop() {
            isRunning = false;
            followers.forEach(ConfigFollower::stop);
        }

        @Override
        public boolean isRunning() {
            return isRunning;
        }
    }
}
