package synod;

import java.util.function.BiConsumer;
import java.util.function.Consumer;

/** A request that is sent until it has a final response. */
final class Call {
    /** A write that always fails. It uses up the number of a write that was given up. */
    static final Op FILLER = Op.delete(
            "/nothing", Condition.compare("", Condition.Field.CREATED, Condition.Relation.EQUAL, Long.MAX_VALUE));

    int op;
    long a;
    long b;
    byte[] body;
    boolean isWrite;
    boolean isLinearizable;
    /** It outlasts a refused login and a full journal, because the session may do so too. */
    boolean isCleanup;
    /** If set, the call is dropped with this connection. */
    Connection connection;
    /** If set, the write fails instead of moving to a later session. */
    SessionState session;
    /** If set, it is called if the write succeeds after it was given up. */
    Consumer<Response> onLate;
    /** A member that supports only lower feature levels must not get this write. */
    int level;

    SessionState.Barrier barrier = SessionState.Barrier.NONE;
    Scope scope;

    /** Of the latest copy. */
    long xid;

    /** When that was sent, on the monotonic clock. */
    long sentAt;

    int copies;
    /** The highest revision that had been answered when it was sent. */
    long floor;
    /** The latest error that was not final. */
    SynodException refusal;

    final Clock.Stopwatch refused = new Clock.Stopwatch();
    final Backoff backoff = new Backoff();
    long notBefore;

    /** The write's number, or 0 while it has never been sent. */
    long seq;

    int size;
    /** The number has a final response. */
    boolean isSettled;
    /** The final error of a copy that did not reach the log. */
    SynodException rejection;

    boolean isFinished;
    /** The final response, also if it is an error; otherwise null. */
    Response response;

    private SynodException error;
    private BiConsumer<Response, SynodException> listener;

    Call(int op, byte[] body) {
        this.op = op;
        this.body = body;
    }

    /** Returns a write in this session, or in any if that is null. */
    static Call write(int op, byte[] body, SessionState session) {
        Call call = new Call(op, body);
        call.isWrite = true;
        call.session = session;
        return call;
    }

    Call asCleanup() {
        isCleanup = true;
        return this;
    }

    Call on(Connection only) {
        connection = only;
        return this;
    }

    byte[] frame() {
        return Wire.frame(Wire.REQUEST, Wire.encode(xid, op, a, b, new Wire.Packed(body)));
    }

    /** Adds a listener, which runs at once if the call has finished. */
    Call onFinish(BiConsumer<Response, SynodException> added) {
        if (isFinished) {
            added.accept(response, error);
        } else {
            listener = listener == null ? added : listener.andThen(added);
        }
        return this;
    }

    /** Reports the first outcome, and ignores later ones. */
    void finish(Response finalResponse, SynodException failure) {
        if (!isFinished) {
            isFinished = true;
            response = finalResponse;
            error = failure;
            if (listener != null) {
                listener.accept(response, error);
            }
        }
    }

    void fail(SynodException failure) {
        finish(null, failure);
    }

    /** Gives the call up. If it is a write that was sent, its outcome is unknown. */
    void abandon(SynodException cause) {
        if (!isFinished && seq != 0) {
            session.unknown = Math.max(session.unknown, seq);
            becomeFiller();
            fail(ErrorCode.UNKNOWN_OUTCOME.causedBy(cause));
        }
        fail(cause);
    }

    void becomeFiller() {
        op = FILLER.number;
        body = FILLER.body();
    }
}
