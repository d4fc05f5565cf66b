package synod;

import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;

/** The thread that does all work that is due at some time. It polls, because parking stands still during a suspension. */
final class Timers {
    record Timer(long at, long number, Runnable action) implements Comparable<Timer> {
        @Override
        public int compareTo(Timer other) {
            return at != other.at ? Long.compare(at, other.at) : Long.compare(number, other.number);
        }
    }

    /** A wait for a member grows by this many times the lateness. */
    static final int LATE_FACTOR = 32;

    private static final long POLL = 100 * MILLISECOND;
    private static final long STUCK = 3 * SECOND;

    /** The recent lateness of this thread. A process whose timers are late also reads responses late. */
    volatile long late;

    private final Core core;
    private final TreeSet<Timer> timers = new TreeSet<>();
    private volatile Thread thread;
    private long count;
    private volatile long nextTick;
    /** When a tick last ran to its end, and what has prevented that since. */
    private long tickedAt = Clock.monotonic();

    private volatile Throwable failure;

    Timers(Core core) {
        this.core = core;
    }

    Timer at(long time, Runnable action) {
        Timer timer = new Timer(time, ++count, action);
        timers.add(timer);
        wakeAt(time);
        return timer;
    }

    void cancel(Timer timer) {
        if (timer != null) {
            timers.remove(timer);
        }
    }

    /** Makes the next tick come no later than this. */
    void wakeAt(long time) {
        if (time < nextTick) {
            nextTick = time;
            if (thread != Thread.currentThread()) {
                unpark();
            }
        }
    }

    void wake() {
        wakeAt(0);
    }

    /** Needs no lock. */
    void unpark() {
        LockSupport.unpark(thread);
    }

    /** Returns why no keepalives are sent, or null. */
    SynodException problem() {
        return Clock.monotonic() - tickedAt > STUCK
                ? ErrorCode.NOT_RENEWED.error("the client's timer thread has stopped sending keepalives", failure)
                : null;
    }

    /** Nothing outside the try block allocates memory, so that no lack of it ends the keepalives. */
    void run() {
        thread = Thread.currentThread();
        while (!core.isStopped) {
            try {
                core.handoff.runSome();
                if (Clock.now() >= nextTick) {
                    core.locked(this::tick);
                }
                park();
            } catch (RuntimeException | Error e) {
                failure = e;
                Threads.reportUncaught(e);
                LockSupport.parkNanos(this, POLL);
            }
        }
        core.handoff.runAll();
    }

    private void park() {
        long pause = Math.max(nextTick - Clock.now(), 0);
        long due = Clock.monotonic() + pause;
        if (!core.isStopped && core.handoff.isEmpty()) {
            LockSupport.parkNanos(this, pause);
        }
        if (Clock.now() >= nextTick) {
            late = Clock.clamp(Clock.monotonic() - due, late * 15 / 16, SECOND);
        }
    }

    private void tick() {
        long now = Clock.now();
        // All libraries send keepalives at multiples of 100 ms on the wall clock, which saves members wake-ups.
        nextTick = now + POLL - Math.floorMod(System.currentTimeMillis() * MILLISECOND, POLL);
        while (!timers.isEmpty() && timers.first().at <= now) {
            timers.pollFirst().action.run();
        }
        if (!timers.isEmpty()) {
            wakeAt(timers.first().at);
        }
        core.tick(now);
        tickedAt = Clock.monotonic();
        failure = null;
    }
}
