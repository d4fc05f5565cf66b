package synod;

import static synod.Clock.SECOND;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/** Queues calls, matches them with their responses, and retries them. */
final class Requests {
    private static final int MAX_IN_FLIGHT = 2048;
    private static final int MAX_HEAD = 32; // bytes of a request before its body

    /** The highest revision in a response to a read or write. */
    long answered;

    private final Core core;
    /** The calls to be sent, except writes. */
    private final Deque<Call> ready = new ArrayDeque<>();
    /** The calls that wait for a retry, or for writes with unknown outcomes. */
    private final List<Call> delayed = new ArrayList<>();

    Requests(Core core) {
        this.core = core;
    }

    Call submit(Call call) {
        if (call.isLinearizable) {
            call.barrier = core.sessions.barrier();
        }
        if (core.isClosed && call.connection == null) {
            call.fail(ErrorCode.CLOSED.error());
        } else if (core.refusal != null && !call.isCleanup) {
            call.fail(core.refusal);
        } else if (call.body.length > Wire.MAX_BODY - MAX_HEAD) {
            call.fail(ErrorCode.TOO_LARGE.error("a request has at most 2 MiB"));
        } else if (call.isWrite) {
            core.mover.writes++;
            core.sessions.submit(call);
        } else if (!call.barrier.isPassed() || call.notBefore != 0) {
            delayed.add(call);
        } else {
            core.mover.others++;
            ready.add(call);
        }
        return call;
    }

    void send() {
        while (!ready.isEmpty() && core.connection.inFlight.size() < MAX_IN_FLIGHT) {
            Call call = ready.remove();
            if (isWanted(call)) {
                call.floor = answered;
                core.connection.send(call);
            }
        }
    }

    private boolean isWanted(Call call) {
        return !call.isFinished && (call.connection == null || call.connection == core.connection);
    }

    /** Keeps the unanswered reads of a connection for the next one. */
    void requeue(Connection lost) {
        lost.inFlight.values().stream().filter(call -> !call.isWrite).forEach(ready::add);
    }

    void onResponse(Response response) {
        Call call = core.connection.inFlight.remove(response.xid());
        if (call == null) {
            return;
        }
        core.connection.onAnswer(call.xid);
        core.route.noteRoundTrip(Clock.monotonic() - call.sentAt);
        if (call.isLinearizable && response.revision() != 0 && response.revision() < call.floor) {
            ready.add(call);
            core.onRollback();
            return;
        }
        core.revision = Math.max(core.revision, response.revision());
        if (call.connection == null) {
            answered = Math.max(answered, response.revision());
        }
        if (response.isRetry()) {
            retry(call, response.error());
        } else if (call.isWrite) {
            core.sessions.onResponse(call, response);
        } else {
            call.finish(response, response.error());
        }
    }

    /** Sends a call again after a pause, and leaves a member that keeps refusing it. */
    void retry(Call call, SynodException refusal) {
        call.refusal = refusal;
        call.notBefore = Clock.now() + call.backoff.next();
        if (call.isWrite) {
            core.sessions.rewind(call);
        } else {
            delayed.add(call);
        }
        core.timers.wakeAt(call.notBefore);
        if (!SynodException.has(refusal, ErrorCode.BUSY, ErrorCode.OUT_OF_ORDER)) {
            call.refused.start();
            long timeout = core.route.scale(SECOND);
            if (call.refused.exceeds(timeout) && core.connection.age.exceeds(timeout)) {
                core.connection.leave(refusal);
            }
        }
    }

    /** Readies the delayed calls that are due, and drops abandoned ones. */
    void resume(long now) {
        delayed.removeIf(call -> !isWanted(call) || isDue(call, now) && ready.add(call));
        ready.removeIf(call -> !isWanted(call));
        SessionState session = core.sessions.current;
        if (session != null) {
            session.waiting.removeIf(call -> call.isFinished);
            if (session.pausedBy != null && isDue(session.pausedBy, now)) {
                session.pausedBy = null;
            }
        }
    }

    private boolean isDue(Call call, long now) {
        if (call.notBefore > now) {
            core.timers.wakeAt(call.notBefore);
        }
        return call.notBefore <= now && call.barrier.isPassed();
    }

    /** Closes the connection and fails the calls. */
    void failAll(SynodException error) {
        core.connector.disconnect(error);
        List<Call> calls = new ArrayList<>(ready);
        calls.addAll(delayed);
        calls.removeIf(call -> !isWanted(call));
        ready.clear();
        delayed.clear();
        if (core.sessions.current != null) {
            calls.addAll(core.sessions.current.waiting);
            calls.addAll(core.sessions.current.numbered);
        }
        calls.stream().filter(call -> !call.isCleanup || core.isClosed).forEach(call -> call.abandon(error));
    }
}
