package synod;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * A monotonic clock that counts suspended time, in nanoseconds. System.nanoTime() stands still during a suspension, so
 * each jump of the wall clock ahead of it is added, as far as the system's uptime confirms it. Where there is no such
 * uptime, setting the time forward can end a lock early. Setting it back prolongs nothing.
 */
final class Clock {
    static final long MILLISECOND = 1_000_000;
    static final long SECOND = 1000 * MILLISECOND;
    /** Later than any time, but small enough for sums. */
    static final long NEVER = Long.MAX_VALUE / 4;

    private static final long NOISE = 10 * MILLISECOND;
    private static final long START = System.nanoTime() - 1;
    private static final Clock SYSTEM =
            new Clock(Clock::monotonic, () -> System.currentTimeMillis() * MILLISECOND, Clock::readUptime);

    private final LongSupplier monotonic;
    private final LongSupplier wall;
    private final LongSupplier uptime;
    /** How far the uptime was ahead of the monotonic clock at first. */
    private final long uptimeLead;
    /** How far the wall clock is ahead of it. */
    private volatile long lead;

    private volatile long slept;

    Clock(LongSupplier monotonic, LongSupplier wall, LongSupplier uptime) {
        this.uptime = uptime;
        uptimeLead = uptime.getAsLong() - monotonic.getAsLong();
        this.monotonic = monotonic;
        this.wall = wall;
        lead = measureLead();
    }

    /** Returns the time, which is always positive. */
    static long now() {
        return SYSTEM.read();
    }

    /** Returns a positive time that leaves out suspensions. */
    static long monotonic() {
        return System.nanoTime() - START;
    }

    long read() {
        if (Math.abs(wall.getAsLong() - monotonic.getAsLong() - lead) > NOISE) {
            adjust();
        }
        return monotonic.getAsLong() + slept;
    }

    private synchronized void adjust() {
        long latest = measureLead();
        long estimate = slept + Math.max(latest - lead, 0);
        long before;
        long sinceBoot;
        do { // a pause between the two readings would count as a suspension, and hide the next real one
            before = monotonic.getAsLong();
            sinceBoot = estimate == slept ? -1 : uptime.getAsLong();
        } while (monotonic.getAsLong() - before > NOISE);
        // The order of the readings and the added resolution make the confirmed time too long, if anything.
        slept = sinceBoot < 0 ? estimate : clamp(sinceBoot + NOISE - before - uptimeLead, slept, estimate);
        lead = latest;
    }

    /** Returns Linux's CLOCK_BOOTTIME with a resolution of 10 ms, or -1. */
    static long readUptime() {
        try {
            return (long) (Double.parseDouble(
                            Files.readString(Path.of("/proc/uptime")).split(" ")[0])
                    * SECOND);
        } catch (IOException | NumberFormatException e) {
            return -1;
        }
    }

    /** Measures again if the thread was paused between the two clocks, which would look like a jump. */
    private long measureLead() {
        while (true) {
            long before = monotonic.getAsLong();
            long measured = wall.getAsLong() - before;
            if (monotonic.getAsLong() - before < NOISE / 2) {
                return measured;
            }
        }
    }

    static long clamp(long value, long low, long high) {
        return value < low ? low : Math.min(value, high);
    }

    static long nanos(Duration duration) {
        return clamp(TimeUnit.NANOSECONDS.convert(duration), -NEVER, NEVER);
    }

    static long fromMillis(long millis) {
        return Math.min(millis, NEVER / MILLISECOND) * MILLISECOND;
    }

    /** Rounds up, so that no duration becomes "none". A negative one is out of every range of the protocol. */
    static long toMillis(long nanos) {
        return nanos < 0 ? -1 : (nanos + MILLISECOND - 1) / MILLISECOND;
    }

    /** Measures how long something has been outstanding. */
    static final class Stopwatch {
        private long since;

        /** Has no effect on a running stopwatch. */
        void start() {
            since = since == 0 ? monotonic() : since;
        }

        void stop() {
            since = 0;
        }

        /** Has no effect on a stopped stopwatch. */
        void restart() {
            since = since == 0 ? 0 : monotonic();
        }

        /** Takes a duration off the elapsed time, down to 0. */
        void discount(long duration) {
            since = since == 0 ? 0 : Math.min(since + duration, monotonic());
        }

        boolean isRunning() {
            return since != 0;
        }

        /** Returns 0 for a stopped stopwatch. */
        long elapsed() {
            return since == 0 ? 0 : monotonic() - since;
        }

        boolean exceeds(long duration) {
            return elapsed() > duration;
        }

        /** Reports whether this one is running, and was started no later than the other. */
        boolean precedes(Stopwatch other) {
            return since != 0 && since <= other.since;
        }
    }
}
