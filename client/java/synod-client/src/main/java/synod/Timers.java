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

    /** The recent lateness of this thread. A process whose timers are late also reads responses late. */
    volatile long late;

    private final Core core;
    private final TreeSet<Timer> timers = new TreeSet<>();
    private volatile Thread thread;
    private long count;
    private long nextTick;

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
                LockSupport.unpark(thread);
            }
        }
    }

    void wake() {
        wakeAt(0);
    }

    void run() {
        thread = Thread.currentThread();
        while (!core.isStopped) {
            try {
                core.locked(this::tick);
            } catch (RuntimeException | Error e) { // such as a lack of threads, which must not end the keepalives
                Threads.reportUncaught(e);
            }
            long pause = Math.max(core.read(() -> nextTick) - Clock.now(), 0);
            long due = Clock.monotonic() + pause;
            LockSupport.parkNanos(this, core.isStopped ? 0 : pause);
            late = Clock.clamp(Clock.monotonic() - due, late * 15 / 16, SECOND);
        }
    }

    private void tick() {
        long now = Clock.now();
        nextTick = now + POLL;
        while (!timers.isEmpty() && timers.first().at <= now) {
            timers.pollFirst().action.run();
        }
        if (!timers.isEmpty()) {
            wakeAt(timers.first().at);
        }
        core.tick(now);
    }
}
