package synod;

import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.util.concurrent.ThreadLocalRandom;

/** Pauses that double from 20 ms to 1 s, with jitter. */
final class Backoff {
    private long limit;
    private String logged = "";

    long next() {
        limit = Clock.clamp(2 * limit, 20 * MILLISECOND, SECOND);
        return limit - ThreadLocalRandom.current().nextLong(limit / 2);
    }

    /** Returns the next pause of a background object, and logs each new reason for its failure. */
    long after(SynodException failure, Threads threads) {
        if (!failure.getMessage().equals(logged)) {
            logged = failure.getMessage();
            threads.warn(logged + "; retrying");
        }
        return next();
    }

    void reset() {
        limit = 0;
        logged = "";
    }
}
