package synod;

import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.io.IOException;
import java.util.List;

/** Keeps the client connected. Each attempt has a thread, and that of the winner goes on to read its frames. */
final class Connector {
    private static final long BRIEF_STAY = 200 * MILLISECOND; // a connection that ends sooner is followed by a pause
    private static final long REFUSED_PAUSE = 5 * SECOND; // after an error that only an operator can cure
    private static final long NAME_REFRESH = 300 * SECOND;

    /** The call that waits for the first connection, or null. */
    Scope waiter;

    private final Core core;
    private final Backoff pauses = new Backoff();
    private Search search;
    /** The attempt that has won, while it logs in. */
    private Search.Attempt winner;

    private long notBefore;
    private long nextRefresh;

    Connector(Core core) {
        this.core = core;
    }

    private boolean needsMember() {
        return !core.isStopped && (core.connection == null || core.connection.needsSuccessor());
    }

    /** Starts the attempts that are due, or ends a search that is no longer needed. */
    void poll(long now) {
        if (core.isStopped && winner != null) {
            winner.job.cancel(true);
        }
        forgetDeadAttempts(now);
        if (!needsMember()) {
            endSearch();
        } else if (now < notBefore) {
            core.timers.wakeAt(notBefore);
        } else if (winner == null) {
            advanceSearch(now);
        }
        if (core.connection != null && now >= nextRefresh) {
            refreshNames();
        }
    }

    /** An Error, such as a lack of memory, can end an attempt's thread before that has reported its failure. */
    private void forgetDeadAttempts(long now) {
        if (winner != null && winner.job.isDone()) {
            winner = null;
        }
        if (search != null) {
            List.copyOf(search.pending).stream()
                    .filter(attempt -> attempt.job.isDone())
                    .forEach(attempt -> search.fail(attempt, now));
        }
    }

    /** Resolves all members' names in the background, so that a failover does not depend on DNS. */
    void refreshNames() {
        nextRefresh = Clock.now() + NAME_REFRESH;
        core.route.order.forEach(endpoint -> core.memberNames.refresh(endpoint.host()));
    }

    private void advanceSearch(long now) {
        search = search == null ? new Search(core.route) : search;
        search.late = core.timers.late;
        search.ownerExpiry = core.keepalives.least(owner -> owner.deadline);
        search.expiry = Math.min(
                search.ownerExpiry, waiter != null && waiter.deadline() > now ? waiter.deadline() : Clock.NEVER);
        while (search.due(search.next()) <= now) {
            Search.Attempt attempt = search.begin(search.next(), now);
            int nth = core.route.countDial(attempt.target.endpoint);
            attempt.job = core.threads.start(() -> runAttempt(attempt, nth));
        }
        core.timers.wakeAt(search.due(search.next()));
    }

    private void endSearch() {
        if (search != null) {
            search.pending.forEach(attempt -> attempt.job.cancel(true));
            search = null;
        }
    }

    private boolean isPending(Search.Attempt attempt) {
        return search != null && search.pending.contains(attempt);
    }

    /** Runs without the lock. */
    private void runAttempt(Search.Attempt attempt, int nth) {
        Connection connection = new Connection(core, attempt.target.endpoint);
        try (connection) {
            connection.handshake.greet(nth);
            if (core.read(() -> wins(attempt, connection))) {
                connection.handshake.logIn();
                if (core.read(() -> adopt(connection))) {
                    connection.run();
                }
            }
        } catch (IOException | RuntimeException | Error e) {
            core.locked(() -> onFailure(attempt, connection, SynodException.of(e)));
        }
    }

    private boolean wins(Search.Attempt attempt, Connection connection) {
        if (!isPending(attempt) || !needsMember()) {
            return false;
        }
        boolean isConfirmed =
                core.memberNames.confirms(connection.endpoint.host(), connection.handshake.peer(), search.startedAt);
        core.route.admit(connection, isConfirmed, attempt);
        search.pending.remove(attempt);
        endSearch();
        winner = attempt;
        return true;
    }

    private void onFailure(Search.Attempt attempt, Connection connection, SynodException error) {
        if (core.isStopped || attempt != winner && !isPending(attempt)) {
            return;
        }
        if (attempt == winner && core.connection != null && core.connection.needsSuccessor()) {
            disconnect(core.connection.search);
        }
        if (core.route.onFailure(connection.endpoint, error)) {
            core.threads.warn("cannot use " + connection.endpoint + ": " + error.getMessage());
        }
        if (attempt == winner) {
            winner = null;
            notBefore = Clock.now() + pauses.next();
            if (Handshake.isRefusal(error)
                    && (!connection.handshake.usesAccessKey()
                            || core.route.haveAllFailed())) { // each member has its own key
                core.refuse(error);
                notBefore = Clock.now() + REFUSED_PAUSE;
            }
        } else {
            search.fail(attempt, Clock.now());
        }
        core.changed.fire();
        core.timers.wake();
    }

    /** Makes a connection that is logged in the current one, unless the client has stopped. */
    boolean adopt(Connection connection) {
        if (core.isStopped) {
            return false;
        }
        winner = null;
        SynodException reason = core.connection == null ? null : core.connection.search;
        boolean endsOutage = core.problem() != null;
        disconnect(reason != null ? reason : ErrorCode.CLOSED.error("moving to another member"));
        if (core.route.isForeign(connection)) {
            core.forgetEnsemble(haveSameLineage(core.route.cluster, connection.cluster));
        }
        core.connection = connection;
        core.refusal = null;
        core.route.cluster = connection.cluster;
        core.memberNames.noteWorking(connection.endpoint.host(), connection.handshake.peer());
        connection.start();
        if (endsOutage) {
            Subscription.confirmCopies(core);
        }
        List.copyOf(core.subscriptions).forEach(Subscription::request);
        core.changed.fire();
        core.timers.wake();
        core.threads.log(System.Logger.Level.DEBUG, "connected to " + connection.endpoint);
        return true;
    }

    /** A restore keeps the last 8 bytes of the ID. Only such ensembles agree on what the ID of a lease means. */
    private static boolean haveSameLineage(String cluster, String other) {
        return cluster.length() == 32 && other.length() == 32 && cluster.endsWith(other.substring(16));
    }

    /** Closes the current connection, if there is one, and keeps its calls for the next. */
    void disconnect(SynodException reason) {
        Connection connection = core.connection;
        if (connection == null) {
            return;
        }
        core.connection = null;
        connection.close();
        core.mover.cancel();
        core.requests.requeue(connection);
        if (connection.search == null) { // otherwise the search has begun, and goes on
            core.route.onDisconnect(connection.endpoint, reason);
        } else if (connection.stall == null) {
            core.route.slowDown();
        }
        if (connection.age.exceeds(BRIEF_STAY)) {
            pauses.reset();
        } else {
            notBefore = Clock.now() + pauses.next();
        }
        core.timers.wake();
        if (!core.isClosed) {
            core.threads.log(System.Logger.Level.DEBUG, "left " + connection.endpoint + ": " + reason.getMessage());
        }
    }
}
