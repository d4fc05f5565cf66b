package synod;

import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;

/** Tells the member whether the client mostly writes, and follows its suggestions of a better member. */
final class Mover {
    private static final long PERIOD = 200 * MILLISECOND;
    private static final long WRITES_PER_SECOND = 40;
    private static final long MOVE_TIMEOUT = 6 * SECOND;

    /** The counts of the current period. */
    long writes;

    long others;

    private final Core core;
    private long since;
    private long writerUntil;
    private boolean isWriter;
    /** The move in progress, or null. */
    private Move move;

    Mover(Core core) {
        this.core = core;
    }

    void updateProfile(long now) {
        if (move != null && move.age.exceeds(MOVE_TIMEOUT)) {
            cancel();
        }
        if (now - since < PERIOD) {
            return;
        }
        if (writes >= 2 * others && writes * SECOND / WRITES_PER_SECOND >= now - since) {
            writerUntil = now + 60 * SECOND;
        }
        writes = 0;
        others = 0;
        since = now;
        if (isWriter != now < writerUntil) {
            isWriter = !isWriter;
            reportProfile();
        }
    }

    /** The handshake has described the client as a reader. */
    void onMembers() {
        if (isWriter) {
            reportProfile();
        }
    }

    /** Returns the fields of a PING that asks for better members, if the client may follow. It needs no lock. */
    Object[] ping(long number, boolean asWriter) {
        Config.Moves moves = core.settings.moves;
        if (moves == Config.Moves.ANY || moves == Config.Moves.NAMED && core.route.given.size() > 1) {
            return new Object[] {number, true, List.of(core.settings.site, asWriter)};
        }
        return new Object[] {number, true};
    }

    private void reportProfile() {
        core.connection.send(Wire.PING, ping(++core.connection.lastPing, isWriter));
    }

    /** Switching is like any reconnection. The member repeats a suggestion that failed, with growing pauses. */
    void onMove(long member) {
        if (move == null && core.connection.search == null && core.settings.moves != Config.Moves.OFF) {
            Move started = new Move(member);
            started.job = core.threads.start(started::run);
            move = started;
        }
    }

    void cancel() {
        if (move != null) {
            move.job.cancel(true);
            move = null;
        }
    }

    private final class Move {
        final Clock.Stopwatch age = new Clock.Stopwatch();
        Future<?> job;
        private final long member;
        private final String cluster = core.route.cluster;
        /** The permitted endpoints that may lead to the member. */
        private final List<Endpoint> targets = new ArrayList<>();

        Move(long member) {
            this.member = member;
            age.start();
            Route route = core.route;
            for (Route.Member known : route.members) {
                if (known.id() == member
                        && known.address() != null
                        && (core.settings.moves == Config.Moves.ANY || route.given.contains(known.address()))) {
                    targets.add(known.address());
                }
            }
            route.given.stream()
                    .filter(given -> route.countAdvertisers(given) == 0 && !given.equals(core.connection.endpoint))
                    .forEach(targets::add);
        }

        /** Runs without the lock. */
        void run() {
            for (Endpoint target : targets) {
                try (Connection connection = new Connection(core, target)) {
                    if (reaches(connection) && core.read(() -> finish() && core.connector.adopt(connection))) {
                        connection.run();
                        return;
                    }
                } catch (IOException | SynodException e) {
                    core.threads.log(
                            System.Logger.Level.DEBUG, "cannot move to " + target + ": " + SynodException.describe(e));
                }
            }
            core.read(this::finish);
        }

        private boolean reaches(Connection connection) throws IOException {
            connection.handshake.greet(core.read(() -> core.route.countDial(connection.endpoint)));
            if (!connection.cluster.equals(cluster) || connection.member != member) {
                return false;
            }
            connection.handshake.logIn();
            // A linearizable read shows that the member has a quorum and has caught up.
            connection.handshake.ask(Wire.STAT, Wire.encode("/"), ErrorCode.DENIED);
            return true;
        }

        /** Reports whether the move was still wanted. */
        private boolean finish() {
            boolean isCurrent = move == this;
            move = isCurrent ? null : move;
            return isCurrent;
        }
    }
}
