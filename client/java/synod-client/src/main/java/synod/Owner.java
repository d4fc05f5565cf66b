package synod;

import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;

/** A session or a lease that the client renews. Its times are those of Clock.now(). */
class Owner {
    final Set<Hold> holds = new HashSet<>();
    final Set<Contender> contenders = new LinkedHashSet<>();
    long id;
    long timeout;
    /** When the latest confirmed renewal was sent. */
    long renewed;
    /** Until when the client may rely on it. It is read without the lock. */
    volatile long deadline;
    /** Why it has ended, or null. */
    SynodException ended;

    private long asked;
    private Connection askedOn;

    /** Returns the allowance for clock drift and for stopping work. */
    long margin() {
        return Clock.clamp(timeout / 10, 100 * MILLISECOND, 5 * SECOND);
    }

    long remaining() {
        return deadline - Clock.now();
    }

    boolean isSafe() {
        return ended == null && remaining() > 0;
    }

    void extend(long sent, long granted) {
        renewed = sent;
        timeout = granted;
        deadline = Math.max(deadline, sent + timeout - margin());
    }

    /** Reports whether a renewal is due, and counts it as sent. */
    boolean claimRenewal(Connection connection, long now) {
        long repeat = (timeout == 0 ? SECOND : timeout) / 3;
        if (askedOn == connection && (now < renewed + timeout / 3 || now < asked + repeat)) {
            return false;
        }
        asked = now;
        askedOn = connection;
        return true;
    }
}
