package synod;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;

/**
 * The state of a client. One lock guards it and all of its parts, and package-private methods expect that lock to be held
 * unless they say otherwise. Nothing blocks or calls the application while it is held.
 */
final class Core {
    final Settings settings;
    final Route route;
    final Threads threads = new Threads();
    /** Application threads start these without the lock, so the timers must not depend on this pool. */
    final Threads lookups = new Threads();

    final Names memberNames = new Names(threads, true);
    final Names serviceNames = new Names(lookups, false);
    final Fallback fallback = new Fallback();
    final Handoff handoff = new Handoff(this);
    final Timers timers = new Timers(this);
    final Connector connector = new Connector(this);
    final Mover mover = new Mover(this);
    final Requests requests = new Requests(this);
    final Sessions sessions = new Sessions(this);
    final Keepalives keepalives = new Keepalives(this);
    final Notifications notifications = new Notifications(this);
    final Shutdown shutdown = new Shutdown(this);
    /** Fires when the connection, the session or a deadline changes. */
    final Signal changed = new Signal(this);

    final Set<Scope> scopes = new HashSet<>();
    final Set<Subscription> subscriptions = new LinkedHashSet<>();
    final Set<Contender> contenders = new LinkedHashSet<>();
    /** The calls and candidates that wait for a lock. */
    final Set<Scope> lockWaits = new LinkedHashSet<>();

    final Set<GuardedWork> works = new LinkedHashSet<>();
    /** The contenders that want the session's place in a lock's queue, by path. The first one has it. */
    final Map<String, Set<Contender>> turns = new HashMap<>();

    final Map<String, Publisher> publishers = new HashMap<>();

    /** Null while the client is disconnected. */
    Connection connection;
    /** Why the login is refused, or null. */
    SynodException refusal;
    /** The highest revision in any response or event. */
    long revision;
    /** How often the ensemble was replaced. */
    int ensemble;
    /** The client accepts no more calls. */
    boolean isClosed;
    /** It has also given up its connection. */
    volatile boolean isStopped;

    boolean hasWarnedOfNesting;

    private final ReentrantLock lock = new ReentrantLock();
    private final Queue<Runnable> continuations = new ArrayDeque<>();

    Core(Settings settings) {
        this.settings = settings;
        route = new Route(settings.endpoints);
    }

    /** Acquires the lock for an action. */
    void locked(Runnable action) {
        read(() -> {
            action.run();
            return null;
        });
    }

    /** Acquires the lock for an action. Afterwards it runs the continuations, and sends what has become possible. */
    <T> T read(Supplier<T> action) {
        if (Handoff.isNeeded()) {
            return handoff.read(action);
        }
        lock.lock();
        try {
            return action.get();
        } finally {
            Connection used;
            try {
                settle();
                used = connection;
            } finally {
                lock.unlock();
            }
            if (used != null) {
                used.flush();
            }
        }
    }

    private void settle() {
        while (!continuations.isEmpty()) {
            continuations.remove().run();
        }
        if (connection != null && connection.stall == null) {
            requests.send();
            sessions.send();
        }
        notifications.update();
    }

    /** Runs a continuation before the lock is released, once the current change of state is complete. */
    void later(Runnable continuation) {
        continuations.add(continuation);
    }

    void checkOpen() {
        if (isClosed) {
            throw ErrorCode.CLOSED.error();
        }
    }

    void tick(long now) {
        keepalives.expireHolds(now);
        requests.resume(now);
        if (connection != null) {
            keepalives.renew(now);
            mover.updateProfile(now);
            connection.check(now);
        }
        connector.poll(now);
    }

    /** Returns why requests wait, or null. */
    SynodException problem() {
        if (isClosed || refusal != null) {
            return isClosed ? ErrorCode.CLOSED.error() : refusal;
        }
        if (connection == null || connection.stall != null) {
            SynodException mistake = connection == null ? route.misconfiguration() : null;
            return mistake != null ? mistake : ErrorCode.NO_QUORUM.error(route.describe());
        }
        return connection.isLeaderless() ? ErrorCode.NO_QUORUM.error(connection.endpoint + " has no leader") : null;
    }

    /** Fails all calls and watches, because no member would accept the login. */
    void refuse(SynodException error) {
        refusal = error;
        requests.failAll(error);
        List.copyOf(subscriptions).forEach(subscription -> subscription.end(error));
        changed.fire();
    }

    /** Drops what the client knew about an ensemble that has been replaced or restored. */
    void forgetEnsemble(boolean keepsLeases) {
        SynodException reason = ErrorCode.WRONG_CLUSTER.error("the ensemble was recreated or restored");
        revision = 0;
        requests.answered = 0;
        ensemble++;
        if (sessions.current != null && sessions.current.id != 0) {
            sessions.end(reason);
        }
        keepalives.forgetLeases(keepsLeases, reason);
        subscriptions.forEach(Subscription::reset);
    }

    /** Handles an ensemble that was recreated with the same ID. */
    void onRollback() {
        connector.disconnect(ErrorCode.WRONG_CLUSTER.error("its revision went back"));
        forgetEnsemble(false);
    }

    void stop() {
        SynodException closed = ErrorCode.CLOSED.error();
        isClosed = true;
        isStopped = true;
        requests.failAll(closed);
        connector.poll(Clock.now());
        List.copyOf(publishers.values()).forEach(publisher -> publisher.end(closed));
        changed.fire();
        // The waits that the above has ended get their own results first.
        later(() -> List.copyOf(scopes).forEach(scope -> scope.cancel(closed)));
        timers.wake();
        threads.close();
        lookups.close();
    }
}
