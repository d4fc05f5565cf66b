package synod.spring;

import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.SmartLifecycle;
import synod.CacheOption;
import synod.ErrorCode;
import synod.Snapshot;
import synod.SynodClient;
import synod.SynodException;
import synod.TreeCache;

/** Follows the application's imports with a tree cache each, and decides on one thread which updates to apply, and when. */
final class ConfigFollower implements SmartLifecycle, ApplicationListener<ApplicationStartedEvent> {
    private static final Log LOG = LogFactory.getLog(ConfigFollower.class);
    /** Usually lets one refresh cover a transaction, whose changes reach the caches one after another. */
    private static final long GATHER_NANOS = Duration.ofMillis(100).toNanos();

    private static final long FIRST_RETRY_NANOS = Duration.ofSeconds(2).toNanos();
    /** Long, because each failed refresh can create the application's refreshable beans again. */
    private static final long MAX_RETRY_NANOS = Duration.ofMinutes(5).toNanos();

    private final SynodClient client;
    private final ConfigRefresher refresher;
    private final ApplicationContext context;
    /** Empty while it is stopped. */
    private volatile List<Followed> followed = List.of();

    private volatile boolean isRunning;
    /** Spring Cloud cannot refresh an application that is still starting. */
    private volatile boolean hasApplicationStarted;

    ConfigFollower(SynodClient client, ConfigRefresher refresher, ApplicationContext context) {
        this.client = client;
        this.refresher = refresher;
        this.context = context;
        refresher.imports.forEach(imported -> imported.requireSameSettings(Binder.get(context.getEnvironment())));
    }

    List<ConfigImport> imports() {
        return refresher.imports;
    }

    /** Reports whether the values in effect are those in the ensemble. */
    boolean isCurrent(ConfigImport imported) {
        return followed.stream()
                .anyMatch(each -> each.imported == imported
                        && each.cache.problem().isEmpty()
                        && each.cache.snapshot() == each.inEffect);
    }

    @Override
    public void onApplicationEvent(ApplicationStartedEvent event) {
        if (event.getApplicationContext() == context) {
            hasApplicationStarted = true;
        }
    }

    @Override
    public void start() {
        List<Followed> opened = imports().stream()
                .map(imported -> new Followed(imported, client.cache(imported.path, CacheOption.inBackground())))
                .toList();
        followed = opened;
        isRunning = true;
        if (!opened.isEmpty()) {
            Thread thread = new Thread(() -> follow(opened), "synod-config");
            thread.setDaemon(true);
            thread.start();
        }
    }

    @Override
    public void stop() {
        isRunning = false;
        followed.forEach(each -> each.cache.close());
        followed = List.of();
    }

    @Override
    public boolean isRunning() {
        return isRunning;
    }

    /** Also wakes once a second, for retries and because an outage is no change of a cache. */
    private void follow(List<Followed> all) {
        long pause = 0;
        long lastAttempt = System.nanoTime();
        while (all.stream().allMatch(Followed::checkCache)) {
            CompletableFuture<?>[] changes = all.stream()
                    .map(each -> each.cache.whenChanged().completeOnTimeout(null, 1, TimeUnit.SECONDS))
                    .toArray(CompletableFuture<?>[]::new);
            if (all.stream().anyMatch(Followed::hasNewSnapshot)) {
                LockSupport.parkNanos(all.size() > 1 ? GATHER_NANOS : 0);
                all.stream().filter(Followed::hasNewSnapshot).forEach(Followed::parse);
                pause = 0;
            }
            if (hasApplicationStarted && refresher.isEnabled() && System.nanoTime() - lastAttempt >= pause) {
                applyUpdates(all);
                Thread.interrupted(); // a listener's interrupt must not fail later refreshes
                lastAttempt = System.nanoTime();
                pause = Math.min(Math.max(2 * pause, FIRST_RETRY_NANOS), MAX_RETRY_NANOS);
            }
            CompletableFuture.anyOf(changes).exceptionally(closed -> null).join();
        }
    }

    /** Tries the updates together, because they may refer to each other. But a bad one must not hold up the others. */
    private void applyUpdates(List<Followed> all) {
        List<Followed> waiting =
                all.stream().filter(each -> each.update != null).toList();
        Set<List<Followed>> groups = new LinkedHashSet<>(List.of(waiting));
        waiting.forEach(omitted ->
                groups.add(waiting.stream().filter(each -> each != omitted).toList()));
        waiting.forEach(each -> groups.add(List.of(each)));
        Map<Followed, String> failures = new HashMap<>();
        for (List<Followed> group : groups) {
            if (!group.isEmpty() && group.stream().allMatch(each -> each.update != null)) {
                apply(group).ifPresent(failure -> group.forEach(each -> failures.put(each, failure)));
            }
        }
        failures.forEach(Followed::reportRejection);
    }

    private Optional<String> apply(List<Followed> group) {
        Map<ConfigImport, List<Map<String, Object>>> update = new HashMap<>();
        group.forEach(each -> update.put(each.imported, each.update));
        Optional<String> failure = refresher.apply(update);
        if (failure.isEmpty()) {
            for (Followed each : group) {
                each.update = null;
                each.inEffect = each.parsed;
                LOG.info("refreshed the properties from " + each.imported + " to revision " + each.parsed.revision());
            }
        }
        return failure;
    }

    /** The state of one import. Other threads read only inEffect. */
    private static final class Followed {
        final ConfigImport imported;
        final TreeCache cache;
        volatile Snapshot inEffect;
        Snapshot parsed;
        /** The layers of that snapshot. Null if it is malformed, or if they are in effect. */
        List<Map<String, Object>> update;

        private ErrorCode reportedProblem;
        private String reportedRejection;

        Followed(ConfigImport imported, TreeCache cache) {
            this.imported = imported;
            this.cache = cache;
            reportedProblem = cache.problem().map(SynodException::code).orElse(null); // it is still loading
        }

        /** Reports a new problem of the cache, and returns false once it is closed. */
        boolean checkCache() {
            SynodException problem = cache.problem().orElse(null);
            ErrorCode code = problem == null ? null : problem.code();
            if (code != null && code != ErrorCode.CLOSED && code != reportedProblem) {
                warn(problem.getMessage());
            }
            reportedProblem = code;
            return code != ErrorCode.CLOSED;
        }

        boolean hasNewSnapshot() {
            Snapshot latest = cache.snapshot();
            return latest != parsed && latest.isLoaded();
        }

        void parse() {
            parsed = cache.snapshot();
            update = null;
            reportedRejection = null;
            try {
                List<Map<String, Object>> layers = imported.parse(parsed);
                if (layers.equals(imported.layers)) {
                    inEffect = parsed;
                } else {
                    update = layers;
                }
            } catch (IllegalStateException e) {
                warn(e.getMessage());
            } catch (RuntimeException | Error e) {
                warn("parsing has failed with " + e.getClass().getName());
            }
        }

        void reportRejection(String reason) {
            if (update != null && !reason.equals(reportedRejection)) {
                reportedRejection = reason;
                warn("cannot apply revision " + parsed.revision() + ": " + reason);
            }
        }

        private void warn(String reason) {
            LOG.warn("keeping the last good values of " + imported + ": " + reason);
        }
    }
}
