package synod;

import static synod.Clock.SECOND;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Picks by weight, and avoids an address in proportion to its recent failures. Afterwards it lets one trial through at a
 * time, so that an instance that still hangs delays few requests. It has its own lock.
 */
final class Balancer {
    static final long CONNECT_TIMEOUT = 2 * SECOND;

    private static final long AVOID_MAX = 10 * SECOND;
    private static final long FORGET_AFTER = 60 * SECOND; // failures that no trial has followed
    private static final int MAX_SKIPS = 16;

    /**
     * The outcomes of an address's last 16 calls: a set bit is a failure, and the lowest is the latest. The time and the count
     * of picks are those at which the latest failure ended or the latest trial began.
     */
    private record History(int outcomes, long since, long pick) {
        boolean hasJustFailed() {
            return (outcomes & 1) != 0;
        }

        /** Applies the rule of docs/reference/clients.md, "Failing instances", to a choice from a pool. */
        long lastAvoidedPick(Pool pool) {
            return pick + (1L << 3 * Integer.bitCount(outcomes)) + pool.size;
        }
    }

    /**
     * The instances of a pool that were not avoided. No other becomes available until a count of picks has passed, the oldest
     * pause has lasted for AVOID_MAX, or a failed instance succeeds.
     */
    private record Scan(Pool of, Pool available, long lastPick, long since) {}

    private static final History CLEAN = new History(0, 0, 0);

    private final Map<Endpoint, History> failed = new HashMap<>();
    /** The latest scan of the preferred instances, and that of all. */
    private Scan[] scans = new Scan[2];

    private long prunedAt = Clock.monotonic();
    private long picks;
    private long position = ThreadLocalRandom.current().nextLong();

    /** Advances by the golden ratio of the total weight, which spreads any run of picks evenly. */
    private Instance next(Pool pool) {
        position += 0x9e3779b97f4a7c15L;
        return pool.at(Math.multiplyHigh(position >>> 1, 2 * pool.weight));
    }

    /** Returns an avoided instance only if there is no other. */
    synchronized Instance pick(Targets targets) {
        picks++;
        Instance instance = targets.preferred.size == 0 ? null : nextAvailable(targets.preferred, 0);
        instance = instance == null ? nextAvailable(targets.all, 1) : instance;
        return instance == null ? next(targets.all) : instance;
    }

    /** Returns an instance that is not avoided. Without one it returns null, and does not advance. */
    private Instance nextAvailable(Pool pool, int slot) {
        long start = position;
        // Skipping picks keeps the others' shares. The scan is for when most are avoided.
        for (int i = 0; i <= MAX_SKIPS; i++) {
            Instance instance = next(pool);
            if (!avoids(instance, pool)) {
                return instance;
            }
        }
        Scan last = scans[slot];
        if (last == null || last.of != pool || !lasts(last.lastPick, last.since)) {
            scans[slot] = scan(pool);
        }
        for (; scans[slot].available.size > 0; scans[slot] = scan(pool)) {
            Instance instance = next(scans[slot].available);
            if (!avoids(instance, pool)) { // it may have failed since the scan
                return instance;
            }
        }
        position = start;
        return null;
    }

    private Scan scan(Pool pool) {
        List<Instance> available = new ArrayList<>();
        long lastPick = Long.MAX_VALUE;
        long since = Clock.monotonic();
        for (Instance instance : pool.instances()) {
            if (avoids(instance, pool)) {
                lastPick = Math.min(lastPick, historyOf(instance).lastAvoidedPick(pool));
                since = Math.min(since, historyOf(instance).since);
            } else {
                available.add(instance);
            }
        }
        return new Scan(pool, Pool.of(available), lastPick, since);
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

    private boolean avoids(Instance instance, Pool pool) {
        History history = historyOf(instance);
        return history.hasJustFailed() && lasts(history.lastAvoidedPick(pool), history.since);
    }

    private boolean lasts(long lastPick, long since) {
        return picks <= lastPick && Clock.monotonic() - since <= AVOID_MAX;
    }

    synchronized void report(Instance instance, boolean hasSucceeded) {
        long now = Clock.monotonic();
        if (!hasSucceeded && now - prunedAt >= SECOND) { // so that a failure does not cost a visit to all the others
            failed.values().removeIf(history -> now - history.since > FORGET_AFTER);
            prunedAt = now;
        }
        History history = historyOf(instance);
        if (hasSucceeded && history.hasJustFailed()) {
            scans = new Scan[2];
        }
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
