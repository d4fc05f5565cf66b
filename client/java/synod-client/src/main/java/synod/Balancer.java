package synod;

import static synod.Clock.SECOND;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Predicate;

/**
 * Picks by weight, and avoids an address in proportion to its recent failures. Afterwards it lets one trial through at a
 * time, so that an instance that still hangs delays few requests. It has its own lock.
 */
final class Balancer {
    static final long CONNECT_TIMEOUT = 2 * SECOND;

    private static final long AVOID_MAX = 10 * SECOND;
    private static final long FORGET_AFTER = 60 * SECOND; // failures that no trial has followed
    private static final int MAX_SKIPS = 16;

    /** Instances, with the running totals of their weights. Those of the preferred zone are null if there are none. */
    record Targets(List<Instance> instances, long[] totals, String zone, Targets preferred) {
        static Targets of(List<Instance> instances, String zone) {
            long[] totals = new long[instances.size()];
            Arrays.setAll(totals, i -> instances.get(i).weight() + (i == 0 ? 0 : totals[i - 1]));
            List<Instance> near = instances.stream()
                    .filter(instance -> !zone.isEmpty() && instance.zone().equals(zone))
                    .toList();
            return new Targets(instances, totals, zone, near.isEmpty() ? null : of(near, ""));
        }

        Targets only(Predicate<Instance> keep) {
            return of(instances.stream().filter(keep).toList(), zone);
        }

        Targets without(Instance tried) {
            return only(instance -> instance != tried);
        }

        boolean isEmpty() {
            return instances.isEmpty();
        }
    }

    /**
     * The outcomes of an address's last 16 calls: a set bit is a failure, and the lowest is the latest. The time and the count
     * of picks are those at which the latest failure ended or the latest trial began.
     */
    private record History(int outcomes, long since, long pick) {
        boolean hasJustFailed() {
            return (outcomes & 1) != 0;
        }
    }

    private static final History CLEAN = new History(0, 0, 0);

    private final Map<Endpoint, History> failed = new HashMap<>();
    private long picks;
    private long position = ThreadLocalRandom.current().nextLong();

    /** Advances by the golden ratio of the total weight, which spreads any run of picks evenly. */
    private Instance next(Targets targets) {
        position += 0x9e3779b97f4a7c15L;
        long point = Math.multiplyHigh(position >>> 1, 2 * targets.totals[targets.totals.length - 1]);
        int index = Arrays.binarySearch(targets.totals, point);
        return targets.instances.get(index >= 0 ? index + 1 : -index - 1);
    }

    /** Returns an avoided instance only if there is no other. */
    synchronized Instance pick(Targets targets) {
        picks++;
        Instance instance = targets.preferred == null ? null : nextAvailable(targets.preferred);
        instance = instance == null ? nextAvailable(targets) : instance;
        return instance == null ? next(targets) : instance;
    }

    /** Returns an instance that is not avoided. Without one it returns null, and does not advance. */
    private Instance nextAvailable(Targets targets) {
        long start = position;
        Predicate<Instance> isAvailable = instance -> !avoids(instance, targets.instances.size());
        // Skipping picks keeps the others' shares. The search is for when most are avoided.
        for (int i = 0; i <= MAX_SKIPS; i++) {
            Instance instance = next(targets);
            if (isAvailable.test(instance)) {
                return instance;
            }
        }
        Targets others = targets.only(isAvailable);
        if (others.isEmpty()) {
            position = start;
            return null;
        }
        return next(others);
    }

    /** Picks an instance for an attempt whose result will be reported. */
    synchronized Instance begin(Targets targets) {
        Instance instance = pick(targets);
        History history = historyOf(instance);
        if (history.hasJustFailed()) {
            failed.put(instance.endpoint(), new History(history.outcomes, Clock.monotonic(), picks));
        }
        return instance;
    }

    private History historyOf(Instance instance) {
        return failed.getOrDefault(instance.endpoint(), CLEAN);
    }

    /** Applies the rule of docs/reference/clients.md, "Failing instances", to a choice among so many instances. */
    private boolean avoids(Instance instance, int count) {
        History history = historyOf(instance);
        return history.hasJustFailed()
                && picks - history.pick <= (1L << 3 * Integer.bitCount(history.outcomes)) + count
                && Clock.monotonic() - history.since <= AVOID_MAX;
    }

    synchronized void report(Instance instance, boolean hasSucceeded) {
        long now = Clock.monotonic();
        if (!hasSucceeded) {
            failed.values().removeIf(history -> now - history.since > FORGET_AFTER);
        }
        History history = historyOf(instance);
        int earlier = history.outcomes << 1 & 0xffff;
        if (!hasSucceeded) {
            failed.put(instance.endpoint(), new History(earlier | 1, now, picks));
        } else if (earlier != 0) {
            failed.put(instance.endpoint(), new History(earlier, history.since, history.pick));
        } else {
            failed.remove(instance.endpoint());
        }
    }
}
