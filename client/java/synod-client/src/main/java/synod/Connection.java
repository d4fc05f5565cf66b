package synod;

import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.io.BufferedOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A connection to one member. After the handshake it has a reading and a writing thread. It is left by the rules of
 * "Failover" in docs/internals/protocol.md.
 */
final class Connection implements AutoCloseable {
    /** Between PINGs while the member has no leader. */
    private static final long LEADERLESS_INTERVAL = 2 * SECOND;
    /** Longer than the time between renewals of a default session. */
    private static final long PROBE_INTERVAL = 7 * SECOND / 2;
    /** Followers replace a silent leader in about this time. */
    private static final long ELECTION_DELAY = 400 * MILLISECOND;
    /** A shorter time without a leader is only an election. */
    private static final long LEADERLESS_OUTAGE = 1500 * MILLISECOND;
    /** A PING can be slow behind a larger request. */
    private static final int UPLOAD_BYTES = 16 << 10;

    private static final String SILENT = "the member does not respond";
    private static final int BATCH_BYTES = 64 << 10;

    final Endpoint endpoint;
    final Handshake handshake;
    String cluster;
    long member;
    /** The highest feature level that the member supports. */
    long level;

    long membership;
    /** How long the member has had no leader. */
    long away;

    final Map<Long, Call> inFlight = new HashMap<>();
    final Map<Long, Keepalives.Renewal> renewals = new HashMap<>();
    /** Those whose WATCH has its response. */
    final Map<Long, Subscription> subscriptions = new HashMap<>();

    long lastXid;
    long lastPing;
    long lastRenewal;
    long lastWatch;
    /** When the latest PING or KEEPALIVE was sent. */
    long probedAt;

    final Clock.Stopwatch age = new Clock.Stopwatch();
    final Clock.Stopwatch unrenewed = new Clock.Stopwatch();
    /** Why the client dials other members, or null. That alone is no outage. */
    SynodException search;
    /** Why it has stalled, or null. It then gets no requests, but stays open while the client looks for another member. */
    SynodException stall;

    private final Clock.Stopwatch unanswered = new Clock.Stopwatch();
    private final Clock.Stopwatch unponged = new Clock.Stopwatch();
    private final Clock.Stopwatch stalled = new Clock.Stopwatch();
    private final Core core;
    private final Queue<byte[]> unsent = new ConcurrentLinkedQueue<>();
    private volatile Thread writer;
    private volatile boolean isClosed;
    private long pingedAt;
    private long lastPong;
    /** The PING whose PONG shows that the member receives again; 0 after PROGRESS. */
    private long stallPing;
    /** The last request that was sent before {@code unrenewed} started. */
    private long aheadXid;
    /** A large request that may still be in transit, or 0. */
    private long uploadXid;
    /** When the search began, and when the latest bytes arrived, on the monotonic clock. */
    private long searchedAt;

    private volatile long arrivedAt;
    /** Those bytes have not completed a frame or an event. */
    private volatile boolean isPartial;
    /** The time spent within frames and events since the last check. */
    private final AtomicLong excused = new AtomicLong();

    Connection(Core core, Endpoint endpoint) {
        this.core = core;
        this.endpoint = endpoint;
        handshake = new Handshake(core, this);
    }

    void send(int type, Object... fields) {
        unsent.add(Wire.frame(type, Wire.encode(fields)));
    }

    void send(Call call) {
        call.xid = ++lastXid;
        call.copies++;
        call.sentAt = Clock.monotonic();
        if (call.body.length > UPLOAD_BYTES) {
            uploadXid = call.xid;
        }
        inFlight.put(call.xid, call);
        unanswered.start();
        unsent.add(call.frame());
    }

    /** Starts the wait for the answer to a KEEPALIVE, or to the request that binds the session. */
    void awaitRenewal() {
        if (!unrenewed.isRunning()) {
            unrenewed.start();
            aheadXid = lastXid;
        }
    }

    /** Restarts the waits that the response to a request, or its upload, may have prolonged. */
    void onAnswer(long xid) {
        unanswered.stop();
        if (!inFlight.isEmpty()) {
            unanswered.start();
        }
        if (xid >= uploadXid) {
            uploadXid = 0;
        }
        if (xid <= aheadXid) {
            unrenewed.restart();
        }
    }

    /** Wakes the writer. It needs no lock. */
    void flush() {
        if (!unsent.isEmpty()) {
            LockSupport.unpark(writer);
        }
    }

    /** Ignores the responses to these calls. */
    void forget(List<Call> calls) {
        calls.forEach(call -> inFlight.remove(call.xid, call));
    }

    /** Needs no lock. */
    @Override
    public void close() {
        isClosed = true;
        handshake.close();
        LockSupport.unpark(writer);
    }

    /** Reads frames, without the lock, until the connection ends. */
    void run() {
        try {
            core.threads.start(this::runWriter);
            InputStream input = notingArrivals(handshake.input);
            Wire.ReusedArray array = new Wire.ReusedArray();
            while (!isClosed) {
                Wire.Frame frame = Wire.read(input, array);
                Consumer<Fields> handler = handler(frame);
                Fields fields = handler == null ? null : frame.decode();
                isPartial = frame.type() == Wire.EVENT && fields.flag(3);
                core.locked(() -> {
                    if (core.connection == this && handler != null) {
                        handler.accept(fields);
                    }
                });
            }
        } catch (IOException | RuntimeException | Error e) {
            core.locked(() -> {
                if (core.connection == this) {
                    core.connector.disconnect(SynodException.of(e));
                }
            });
        }
    }

    private InputStream notingArrivals(InputStream source) {
        return new FilterInputStream(source) {
            @Override
            public int read(byte[] buffer, int offset, int length) throws IOException {
                int count = super.read(buffer, offset, length);
                long now = Clock.monotonic();
                if (isPartial) {
                    excused.addAndGet(now - arrivedAt);
                }
                arrivedAt = now;
                isPartial = true;
                return count;
            }
        };
    }

    private void runWriter() {
        writer = Thread.currentThread();
        try {
            OutputStream batch = new BufferedOutputStream(handshake.output, BATCH_BYTES);
            while (!isClosed) {
                for (byte[] frame = unsent.poll(); frame != null; frame = unsent.poll()) {
                    batch.write(frame);
                }
                batch.flush();
                if (unsent.isEmpty() && !isClosed) { // a write may have used up the permit
                    LockSupport.park(this);
                }
            }
        } catch (IOException e) {
            unsent.clear(); // the reader fails too, and may first get the member's reason
        } catch (RuntimeException | Error e) {
            close();
        } finally {
            writer = null;
        }
    }

    /** Returns null for an unknown type. An exception of a handler ends the connection. */
    private Consumer<Fields> handler(Wire.Frame frame) {
        return switch (frame.type()) {
            case Wire.RESPONSE -> fields -> core.requests.onResponse(Response.decode(fields));
            case Wire.EVENT -> fields -> Subscription.onEvent(core, fields, frame.size());
            case Wire.ALIVE -> core.keepalives::onAlive;
            case Wire.ENDED -> core.keepalives::onEnded;
            case Wire.PING -> fields -> send(Wire.PONG, fields.id(0));
            case Wire.PONG -> this::onPong;
            case Wire.MOVE -> fields -> core.mover.onMove(fields.id(0));
            case Wire.PROGRESS -> fields -> onProgress();
            case Wire.REFUSED -> this::onRefused;
            default -> null;
        };
    }

    /** The PING of a stall waits behind an upload, which the member is receiving. */
    private void onProgress() {
        stallPing = 0;
        onAnswer(0);
    }

    private void onRefused(Fields fields) {
        SynodException refusal = fields.refusal();
        if (refusal.code() == ErrorCode.SESSION_MOVED && core.sessions.current != null) {
            core.sessions.end(refusal);
        }
        core.connector.disconnect(refusal);
    }

    /** The handshake has made the first PING. */
    void start() {
        age.start();
        pingedAt = Clock.now();
        probedAt = pingedAt;
        if (away == 0) {
            core.route.onLeader();
        }
        requestMembers();
    }

    private void ping() {
        pingedAt = Clock.now();
        probedAt = pingedAt;
        unponged.start();
        send(Wire.PING, ++lastPing, true);
    }

    private void onPong(Fields fields) {
        lastPong = Math.max(lastPong, fields.id(0)); // an unsolicited one has the number 0
        if (lastPong >= lastPing) {
            unponged.stop();
        }
        boolean wasLeaderless = isLeaderless();
        away = fields.duration(1);
        if (away == 0) {
            core.route.onLeader();
        }
        if (wasLeaderless && !isLeaderless()) {
            Subscription.confirmCopies(core);
        }
        if (fields.id(2) != membership) {
            membership = fields.id(2);
            requestMembers();
        }
    }

    /** Reports whether the member has had no leader for longer than an election takes. */
    boolean isLeaderless() {
        return away >= LEADERLESS_OUTAGE;
    }

    private void requestMembers() {
        core.requests.submit(new Call(Wire.MEMBERS, Wire.encode()).on(this).onFinish((response, error) -> {
            if (error == null) {
                core.route.learn(Route.Member.decodeAll(response.result()));
                core.connector.refreshNames();
                core.mover.onMembers();
            }
        }));
    }

    /** Disconnects from a slow member. The next gets more time, in case all are overloaded. */
    void leave(SynodException reason) {
        core.route.slowDown();
        core.connector.disconnect(reason);
    }

    /** Looks for another member if this one is silent, late or without a leader. */
    void check(long now) {
        long base = Clock.clamp(core.settings.sessionTimeout, 4 * SECOND, 12 * SECOND) / 8;
        long remaining = nextDeadline(now) - now;
        double growth = (double) Timers.LATE_FACTOR * core.timers.late / base;
        long usual = adapt(base, growth, remaining);
        long delay = adapt(dialDelay(base), growth, remaining);
        long late = usual * 8 / 3;
        if (inFlight.isEmpty()) {
            unanswered.stop();
        }
        long transferring = excused.getAndSet(0);
        unanswered.discount(transferring);
        unrenewed.discount(transferring);
        long silence = silence();
        if (isClosed) {
            core.connector.disconnect(ErrorCode.IO.error("a thread of the connection has failed"));
        } else if (stall != null) {
            checkStall();
        } else if (unponged.exceeds(usual / 4) && silence > 2 * usual || unanswered.exceeds(late)) {
            stall(SILENT);
        } else if (unrenewed.exceeds(Math.min(late, core.keepalives.least(owner -> owner.timeout) / 3))) {
            stall("the member does not renew the session or a lease");
        } else if (away >= Route.AWAY_LIMIT && age.exceeds(core.route.scale(Route.AWAY_LIMIT))) {
            core.route.onLeaderless(endpoint);
            leave(Route.noLeader());
        } else if (unponged.exceeds(delay / 4) && silence > delay) {
            beginSearch(SILENT);
        } else {
            search = null;
            core.route.speedUp();
            if (isPingDue(now, delay)) {
                ping();
            }
            if (silence > 0 && silence < delay) { // the next step must not wait for a regular tick
                core.timers.wakeAt(now + delay / 2 - silence % (delay / 2) + MILLISECOND);
            }
        }
    }

    /** A KEEPALIVE replaces the PING if the member has a leader, and will report its loss unasked. */
    private boolean isPingDue(long now, long delay) {
        return lastPong >= lastPing && silence() > delay / 2
                || away > 0 && now - pingedAt >= LEADERLESS_INTERVAL
                || now - probedAt >= PROBE_INTERVAL;
    }

    /** Returns for how long an answer has been due while nothing at all has arrived. */
    private long silence() {
        long waited = Math.max(unanswered.elapsed(), Math.max(unrenewed.elapsed(), unponged.elapsed()));
        return Math.min(waited, Clock.monotonic() - arrivedAt);
    }

    private void beginSearch(String reason) {
        if (search == null) {
            search = ErrorCode.NO_QUORUM.error(reason);
            searchedAt = Clock.monotonic();
            core.mover.cancel();
            core.route.onDisconnect(endpoint, search);
        }
    }

    /** Reports whether the search is still right. Input may have arrived since the last check. */
    boolean needsSuccessor() {
        return stall != null || search != null && arrivedAt < searchedAt;
    }

    /** Reports an outage. The member may only be busy, so it can still win the search. */
    private void stall(String reason) {
        beginSearch(reason);
        stall = ErrorCode.NO_QUORUM.error(reason);
        stalled.start();
        ping();
        stallPing = lastPing;
        core.route.slowDown();
    }

    /**
     * Ends the search once the member has responded to everything that was overdue, and to the PING of the stall. Events
     * do not count: after an outage they can arrive long before TCP resends the client's own packets.
     */
    private void checkStall() {
        if (lastPong >= stallPing && !unanswered.precedes(stalled) && !unrenewed.precedes(stalled)) {
            stall = null;
            search = null;
            stalled.stop();
            Subscription.confirmCopies(core);
        } else if (stalled.exceeds(Handshake.TIMEOUT)) {
            core.connector.disconnect(stall);
        }
    }

    /**
     * Returns how long the member may be silent before others are dialled. A request waits no longer than it would for
     * an election. A new connection has the full time, because its member may be accepting thousands of them. So has a
     * transfer, which another member would have to begin again.
     */
    private long dialDelay(long full) {
        boolean isEarly = !inFlight.isEmpty() && age.exceeds(full) && uploadXid == 0 && !isPartial;
        return isEarly ? Math.min(full, ELECTION_DELAY + 2 * core.route.roundTrip) : full;
    }

    /** Prolongs a delay if the timers are late, but to at most a quarter of the time to a deadline. */
    private long adapt(long delay, double growth, long remaining) {
        long least = core.route.scale(delay);
        long most = Math.min(least + (long) (growth * delay), 8 * delay);
        return Clock.clamp(remaining / 3, least, most); // the elapsed time is the fourth part
    }

    /** Returns when the session, a lease or a call expires next. */
    private long nextDeadline(long now) {
        long deadline = core.keepalives.least(owner -> owner.deadline);
        Stream<Call> waiting = core.sessions.current == null ? Stream.empty() : core.sessions.current.waiting.stream();
        return Stream.concat(inFlight.values().stream(), waiting)
                .mapToLong(call -> call.scope == null ? 0 : call.scope.deadline())
                .filter(at -> at > now)
                .reduce(deadline, Math::min);
    }
}
