package synod;

import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Follows the leader of an election. */
public final class LeaderWatch implements AutoCloseable {
    private final Core core;
    private final String path;
    private final Watch watch;
    private Map<String, Leader> candidates = new HashMap<>();
    private Leader reported;

    LeaderWatch(Core core, String path, Watch watch) {
        this.core = core;
        this.path = path;
        this.watch = watch;
    }

    /** Returns null if the leader is still the one that was reported. */
    private Leader apply(List<Event> events) {
        for (Event event : events) {
            if (event.isState()) {
                candidates = Leader.candidates(event.nodes());
            }
            event.changes()
                    .forEach(change -> candidates.compute(
                            change.path(), (key, old) -> changed(old == null ? Leader.NONE : old, change)));
        }
        Leader latest = Leader.among(candidates);
        if (reported != null && reported.token() == latest.token() && Arrays.equals(reported.value(), latest.value())) {
            return null;
        }
        reported = latest;
        return new Leader(latest.value() == null ? null : latest.value().clone(), latest.token());
    }

    private static Leader changed(Leader old, Change change) {
        return switch (change.kind()) {
            case DELETED -> null;
            case GRANTED -> new Leader(old.value(), change.revision());
            case CREATED, MODIFIED -> new Leader(change.data(), old.token());
            default -> old;
        };
    }

    private Operation<Leader> nextCall() {
        return new Operation<>(core, "watch leader", path, scope -> watch.takeAll(scope, this::apply)).unlimited();
    }

    /**
     * Returns the latest leader, whose token is 0 if there is none. After the first call, it waits until the leader or its
     * value has changed. Its errors are those of {@link Watch#next()}.
     */
    public Leader next() {
        return nextCall().join();
    }

    /** Like {@link #next()}, but fails with TIMEOUT. */
    public Leader next(Duration timeout) {
        return nextCall().timeout(Clock.nanos(timeout)).join();
    }

    /** Like {@link #next()}, as a future that behaves like that of {@link Watch#nextAsync}. */
    public CompletableFuture<Leader> nextAsync() {
        return nextCall().claimedFuture();
    }

    /** Ends the watch. It does not block. */
    @Override
    public void close() {
        watch.close();
    }
}
