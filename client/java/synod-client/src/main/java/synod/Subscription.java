package synod;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** A watch of the protocol that resumes on every connection. */
final class Subscription {
    static final int NODE = 1, CHILDREN = 2, SUBTREE = 3, OWNED = 4, QUEUE = 5;
    static final int INITIAL = 1, WITH_DATA = 2, LOCKS = 8;
    private static final int EARLY_STATE = 16;
    private static final int CHANGES = 1, STATE = 2, MARK = 3, END = 4;
    private static final long MAX_EVENT_BYTES = 256 << 20;
    private static final long UNCONFIRMED = Long.MAX_VALUE;

    final String path;
    int scope = NODE;
    int flags;
    int consistency = Wire.LINEARIZABLE;
    /** The next revision, or 0 until that is known. */
    long from;
    /** For the scope OWNED, which needs a connection that is bound to it. */
    SessionState session;

    SessionState.Barrier barrier = SessionState.Barrier.NONE;
    boolean isStarted;
    /** It feeds a LocalCopy, which must know when it has caught up. */
    boolean isCopy;
    /** The number of events so far. */
    long delivered;
    /** How many of them have all changes from before the last outage; or UNCONFIRMED. */
    long currentAt;

    Runnable onStart = () -> {};
    /** Takes an event and the size of its frames. */
    BiConsumer<Event, Long> onEvent;

    Consumer<SynodException> onEnd;

    private final Core core;
    private final Backoff backoff = new Backoff();
    /** The latest WATCH, or null while it is paused. */
    private Call pending;
    /** The read that determines currentAt, or null. */
    private Call probe;

    private long id;
    private boolean isPaused;
    private boolean hasGap;
    /** The unfinished event, or null. */
    private Event partial;

    private long partialSize;
    /** That of its WATCH. One that is refused and sent again begins the state again. */
    private long partialXid;

    Subscription(Core core, String path) {
        this.core = core;
        this.path = path;
    }

    boolean isOpen() {
        return core.subscriptions.contains(this);
    }

    /** Reports whether the current member has accepted it. */
    boolean isRunning() {
        return core.connection != null && core.connection.subscriptions.get(id) == this;
    }

    void open() {
        isPaused = false;
        if (core.isClosed || core.refusal != null) {
            onEnd.accept(core.problem());
        } else {
            core.subscriptions.add(this);
            request();
        }
    }

    /** Sends WATCH on the current connection. */
    void request() {
        if (core.connection != null && !isPaused && (session == null || session.bound == core.connection)) {
            request(consistency, 0);
        }
    }

    private void request(int level, long notBefore) {
        long number = ++core.connection.lastWatch;
        int sentFlags = from == 0 ? flags : flags & ~INITIAL;
        if ((sentFlags & INITIAL) != 0) {
            sentFlags |= EARLY_STATE;
            currentAt = delivered + 1;
        }
        probe = null;
        Call call = new Call(Wire.WATCH, Wire.encode(number, path, scope, sentFlags, from));
        call.a = level;
        call.b = core.revision;
        call.barrier = barrier;
        call.notBefore = notBefore;
        pending = call;
        id = number;
        partial = null;
        core.requests.submit(call.on(core.connection).onFinish((response, error) -> {
            if (pending == call) {
                onResponse(response, error);
            } else if (error == null) {
                unwatch(number);
            }
        }));
    }

    private void onResponse(Response response, SynodException error) {
        boolean isRefused = isStarted && response != null && SynodException.has(error, ErrorCode.BAD_ARGUMENT);
        if (isRefused && pending.a == Wire.LINEARIZABLE && response.revision() != 0 && response.revision() + 1 < from) {
            core.onRollback();
        } else if (isRefused) { // the member may only be behind, which a linearizable request rules out
            request(Wire.LINEARIZABLE, Clock.now() + backoff.next());
        } else if (error != null) {
            end(error);
        } else if (response.result().number(0) == 0) {
            throw ErrorCode.BAD_MESSAGE.error("a watch has no first revision");
        } else {
            if (from == 0 && (flags & INITIAL) == 0) {
                from = response.result().number(0);
            }
            core.connection.subscriptions.put(id, this);
            isStarted = true;
            onStart.run();
            confirm();
        }
    }

    /** Called when an outage ends. The local copies are not current until the missed changes have arrived. */
    static void confirmCopies(Core core) {
        for (Subscription each : List.copyOf(core.subscriptions)) {
            if (each.isCopy) {
                each.currentAt = UNCONFIRMED;
                each.probe = null;
                each.confirm();
            }
        }
    }

    /**
     * Sends a linearizable read, whose response follows the events of all earlier changes. Only an initial state can come
     * later, so the read waits for that.
     */
    private void confirm() {
        if (currentAt != UNCONFIRMED || probe != null || from == 0 || !isRunning() || core.problem() != null) {
            return;
        }
        Call call = new Call(Wire.STAT, Wire.encode(path));
        call.a = Wire.LINEARIZABLE;
        probe = call;
        core.requests.submit(call.on(core.connection).onFinish((response, error) -> {
            if (probe == call && (error == null || error.code() == ErrorCode.NOT_FOUND)) {
                currentAt = delivered;
            } else if (probe == call) {
                end(error);
            }
        }));
    }

    private void unwatch(long number) {
        core.requests.submit(new Call(Wire.UNWATCH, Wire.encode(number)).on(core.connection));
    }

    void pause() {
        if (core.connection != null && core.connection.subscriptions.remove(id, this)) {
            unwatch(id);
        }
        pending = null;
        probe = null;
        partial = null;
        isPaused = true;
    }

    void resume() {
        if (isPaused && isOpen()) {
            isPaused = false;
            request();
        }
    }

    /** Makes the next WATCH start with the state. */
    void reset() {
        from = 0;
        flags |= INITIAL;
        hasGap = true;
    }

    void end(SynodException reason) {
        if (core.subscriptions.remove(this)) {
            pause();
            onEnd.accept(reason);
        }
    }

    /** Returns the one whose WATCH has this number and no response yet, or null. */
    private static Subscription findStarting(Core core, long id) {
        for (Subscription each : core.subscriptions) {
            if (each.id == id && each.pending != null && core.connection.inFlight.containsValue(each.pending)) {
                return each;
            }
        }
        return null;
    }

    /** Handles the frame EVENT. */
    static void onEvent(Core core, Fields fields, int size) {
        Subscription target = core.connection.subscriptions.get(fields.id(0));
        long kind = fields.number(1);
        long revision = fields.number(2);
        if (target == null && kind == STATE && fields.flag(3)) {
            target = findStarting(core, fields.id(0));
        }
        core.revision = Math.max(core.revision, revision);
        if (target == null || target.scope != OWNED) { // the events of locks belong to their writes
            core.mover.others++;
        }
        if (kind == MARK) {
            for (Subscription each : core.connection.subscriptions.values()) {
                if (each.from != 0 && each.partial == null) {
                    each.from = Math.max(each.from, revision + 1);
                }
            }
        } else if (target != null && kind == END) {
            target.end(fields.array(4).refusal());
        } else if (target != null && (kind == CHANGES || kind == STATE)) {
            target.collect(kind == STATE, revision, fields, size);
        }
    }

    /** Adds a frame's items to those of the unfinished event, unless a new state supersedes them. */
    private void collect(boolean isState, long revision, Fields fields, int size) {
        boolean hasBegun = partial != null && partialXid == pending.xid;
        if (!hasBegun || partial.isState() != isState || isState && partial.revision() != revision) {
            partial = new Event(revision, new ArrayList<>(), isState, new ArrayList<>(), hasGap);
            partialSize = 0;
            partialXid = pending.xid;
        }
        partial = new Event(
                revision, partial.changes(), isState, partial.nodes(), partial.isCompacted() || fields.flag(5));
        partialSize += size;
        if (isState) {
            partial.nodes().addAll(fields.array(4).map(item -> Node.decode(item.text(0), revision, item, 1)));
        } else {
            partial.changes().addAll(fields.array(4).map(Change::decode));
        }
        if (partialSize > MAX_EVENT_BYTES) {
            end(ErrorCode.TOO_LARGE.error("revision " + revision + " has more than 256 MiB of changes"));
        } else if (!fields.flag(3)) {
            Event event = new Event(
                    revision,
                    List.copyOf(partial.changes()),
                    isState,
                    List.copyOf(partial.nodes()),
                    partial.isCompacted());
            from = revision + 1;
            hasGap = false;
            partial = null;
            delivered++;
            onEvent.accept(event, partialSize);
            confirm();
        }
    }
}
