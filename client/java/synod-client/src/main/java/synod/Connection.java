package synod;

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

    private static final String SILENT = "the member does not respond";
    private static final int BATCH_BYTES = 64 << 10;

    final Endpoint endpoint;
    final Handshake handshake;
    String cluster;
    long member;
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
    /** When the search began, and when the latest bytes arrived, on the monotonic clock. */
    private long searchedAt;

    private volatile long arrivedAt;
    /** Those bytes have not completed a frame or an event. Only the reading thread uses it. */
    private boolean isPartial;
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
            while (!isClosed) {
                Wire.Frame frame = Wire.read(input);
                Consumer<Fields> handler = handler(frame);
                Fields fields = handler == null ? null : Fields.decode(frame.body());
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
            case Wire.EVENT -> fields -> Subscription.onEvent(core, fields, frame.body().length);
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
        boolean wasAway = away > 0;
        away = fields.duration(1);
        if (away == 0) {
            core.route.onLeader();
        }
        if (wasAway && away == 0) {
            Subscription.confirmCopies(core);
        }
        if (fields.id(2) != membership) {
            membership = fields.id(2);
            requestMembers();
        }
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
        long delay = dialDelay(now);
        long late = delay * 8 / 3;
        if (inFlight.isEmpty()) {
            unanswered.stop();
        }
        long transferring = excused.getAndSet(0);
        unanswered.discount(transferring);
        unrenewed.discount(transferring);
        boolean hasIgnoredPing = unponged.exceeds(delay / 4);
        if (isClosed) {
            core.connector.disconnect(ErrorCode.IO.error("a thread of the connection has failed"));
        } else if (stall != null) {
            checkStall();
        } else if (hasIgnoredPing && isSilent(2 * delay) || unanswered.exceeds(late)) {
            stall(SILENT);
        } else if (unrenewed.exceeds(Math.min(late, core.keepalives.least(owner -> owner.timeout) / 3))) {
            stall("the member does not renew the session or a lease");
        } else if (away >= Route.AWAY_LIMIT && age.exceeds(core.route.scale(Route.AWAY_LIMIT))) {
            core.route.onLeaderless(endpoint);
            leave(Route.noLeader());
        } else if (hasIgnoredPing && isSilent(delay)) {
            beginSearch(SILENT);
        } else {
            search = null;
            core.route.speedUp();
            if (isPingDue(now, delay)) {
                ping();
            }
        }
    }

    /** A KEEPALIVE replaces the PING if the member has a leader, and will report its loss unasked. */
    private boolean isPingDue(long now, long delay) {
        return lastPong >= lastPing && isSilent(delay / 2)
                || away > 0 && now - pingedAt >= LEADERLESS_INTERVAL
                || now - probedAt >= PROBE_INTERVAL;
    }

    /** Reports whether an answer has been due, and nothing at all has arrived, for longer than this. */
    private boolean isSilent(long duration) {
        return (unanswered.exceeds(duration) || unrenewed.exceeds(duration) || unponged.exceeds(duration))
                && Clock.monotonic() - arrivedAt > duration;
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
     * Returns how long the member may be silent before others are dialled. It is longer if the timers are late, but at
     * most a quarter of the time to any deadline.
     */
    private long dialDelay(long now) {
        long usual = Clock.clamp(core.settings.sessionTimeout, 4 * SECOND, 12 * SECOND) / 8;
        long least = core.route.scale(usual);
        long deadline = core.keepalives.least(owner -> owner.deadline);
        Stream<Call> waiting = core.sessions.current == null ? Stream.empty() : core.sessions.current.waiting.stream();
        deadline = Stream.concat(inFlight.values().stream(), waiting)
                .mapToLong(call -> call.scope == null ? 0 : call.scope.deadline())
                .filter(at -> at > now)
                .reduce(deadline, Math::min);
        long timeout = Math.min(least + Timers.LATE_FACTOR * core.timers.late, 8 * usual);
        return Clock.clamp((deadline - now) / 3, least, timeout); // the elapsed time is the fourth part
    }
}
