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

/** A connection to one member. After the handshake it has a reading and a writing thread. */
final class Connection implements AutoCloseable {
    private static final long PING_INTERVAL = 2 * SECOND;
    /** Longer than the time between renewals of a default session. */
    private static final long PROBE_INTERVAL = 7 * SECOND / 2;

    private static final long RESPONSE_LIMIT = 2 * SECOND;
    /** How long an answer may be missing, while data arrives, before a PING tests why. */
    private static final long PROBE_DELAY = SECOND / 5;
    /** Less data delays no answer, and a PING would only add to a busy member's load. */
    private static final long PROBE_BYTES = 1024;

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
    final Clock.Stopwatch unanswered = new Clock.Stopwatch();
    final Clock.Stopwatch unrenewed = new Clock.Stopwatch();
    /** Why it has stalled, or null. It then gets no requests, but stays open while the client looks for another member. */
    SynodException stall;

    private final Clock.Stopwatch silent = new Clock.Stopwatch();
    private final Clock.Stopwatch stalled = new Clock.Stopwatch();
    private final Core core;
    private final Queue<byte[]> unsent = new ConcurrentLinkedQueue<>();
    private volatile Thread writer;
    private volatile boolean isClosed;
    private long pingedAt;
    private long lastPong;
    /** The PING whose PONG shows that the member receives again; 0 after PROGRESS. */
    private long stallPing;
    /** The bytes since the last check, if only part of a frame. */
    private final AtomicLong received = new AtomicLong();
    /** Those that have arrived while an answer was overdue. */
    private long bytesAhead;
    /** The time spent waiting for answers is accounted for up to here. */
    private long countedAt;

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
        unsent.add(call.frame());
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
                core.locked(() -> {
                    if (core.connection == this && handler != null) {
                        silent.stop();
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
                received.addAndGet(Math.max(count, 0));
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
            case Wire.PROGRESS -> fields -> stallPing = 0; // the PING waits behind an upload
            case Wire.REFUSED -> this::onRefused;
            default -> null;
        };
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
        silent.start();
        send(Wire.PING, ++lastPing, true);
    }

    private void onPong(Fields fields) {
        lastPong = Math.max(lastPong, fields.id(0)); // an unsolicited one has the number 0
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

    /** Looks for another member if this one is silent, slow or without a leader. */
    void check(long now) {
        long timeout = responseTimeout(now);
        if (inFlight.isEmpty()) {
            unanswered.stop();
        } else {
            unanswered.start();
        }
        creditTransfer(now);
        if (isClosed) {
            core.connector.disconnect(ErrorCode.IO.error("a thread of the connection has failed"));
        } else if (stall != null) {
            checkStall();
        } else if (silent.exceeds(timeout) || unanswered.exceeds(timeout * 3 / 2)) {
            stall("the member does not respond");
        } else if (unrenewed.exceeds(Math.min(timeout, core.keepalives.least(owner -> owner.timeout) / 4))) {
            stall("the member does not renew the session or a lease");
        } else if (away >= Route.AWAY_LIMIT && age.exceeds(core.route.scale(RESPONSE_LIMIT))) {
            core.route.onLeaderless(endpoint);
            leave(Route.noLeader());
        } else if (isPingDue(now)) {
            ping();
        } else {
            core.route.speedUp();
        }
    }

    /**
     * A KEEPALIVE replaces the PING if the member has a leader, and will report its loss unasked. Not while an answer
     * is overdue: creditTransfer then needs a PING to recognize a slow upload. Caches and resolvers count as current until
     * a silent member is noticed, so they keep the shorter interval.
     */
    private boolean isPingDue(long now) {
        if (away > 0 || isOverdue()) {
            return now - pingedAt >= PING_INTERVAL;
        }
        long quiet = now - probedAt;
        return quiet >= PROBE_INTERVAL || quiet >= PING_INTERVAL && Subscription.hasCopies(core);
    }

    private boolean isOverdue() {
        return unanswered.exceeds(PROBE_DELAY) || unrenewed.exceeds(PROBE_DELAY);
    }

    /**
     * Does not count the time that answers spend behind other data, such as a large state on a slow link. They are behind
     * it if a PONG is too. A member that sends events and PONGs, but no answers, gets no credit.
     */
    private void creditTransfer(long now) {
        long bytes = received.getAndSet(0);
        boolean hasArrived = bytes > 0;
        bytesAhead = isOverdue() ? bytesAhead + bytes : 0;
        if (hasArrived) {
            silent.stop();
        }
        if (lastPong < lastPing) {
            if (!hasArrived) {
                return;
            }
            unanswered.discount(now - countedAt);
            unrenewed.discount(now - countedAt);
        } else if (hasArrived && now - pingedAt >= 2 * PROBE_DELAY && bytesAhead >= PROBE_BYTES) {
            ping();
        }
        countedAt = now;
    }

    /** Starts a search for another member. This one may only be busy, so it can still win. */
    private void stall(String reason) {
        stall = ErrorCode.NO_QUORUM.error(reason);
        stalled.start();
        ping();
        stallPing = lastPing;
        core.mover.cancel();
        core.route.slowDown();
        core.route.onDisconnect(endpoint, stall);
    }

    /**
     * Ends the search once the member has responded to everything that was overdue, and to the PING of the stall. Events
     * do not count: after an outage they can arrive long before TCP resends the client's own packets.
     */
    private void checkStall() {
        if (lastPong >= stallPing && !unanswered.precedes(stalled) && !unrenewed.precedes(stalled)) {
            stall = null;
            stalled.stop();
            Subscription.confirmCopies(core);
        } else if (stalled.exceeds(Handshake.TIMEOUT)) {
            core.connector.disconnect(stall);
        }
    }

    /** Waits longer if the timers are late, but for at most a quarter of the time to any deadline. */
    private long responseTimeout(long now) {
        long least = core.route.scale(RESPONSE_LIMIT);
        long deadline = core.keepalives.least(owner -> owner.deadline);
        Stream<Call> waiting = core.sessions.current == null ? Stream.empty() : core.sessions.current.waiting.stream();
        deadline = Stream.concat(inFlight.values().stream(), waiting)
                .mapToLong(call -> call.scope == null ? 0 : call.scope.deadline())
                .filter(at -> at > now)
                .reduce(deadline, Math::min);
        long timeout = Math.min(least + Timers.LATE_FACTOR * core.timers.late, 8 * RESPONSE_LIMIT);
        return Clock.clamp((deadline - now) / 3, least, timeout); // the elapsed time is the fourth part
    }
}
