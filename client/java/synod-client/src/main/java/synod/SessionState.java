package synod;

import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/** A session, with its window of unacknowledged writes. */
final class SessionState extends Owner {
    /** Holds a read back until the earlier writes with unknown outcomes can no longer be applied. */
    record Barrier(SessionState session, long seq, Call last) {
        static final Barrier NONE = new Barrier(null, 0, null);

        boolean isPassed() {
            return session == null
                    || session.ended != null
                    || session.acknowledged >= seq && (last == null || last.isFinished);
        }
    }

    private static final int WINDOW_WRITES = 1000;
    private static final int WINDOW_BYTES = 2 << 20; // keepalives queue behind them

    final byte[] secret = new byte[16];
    final LockWatch locks = new LockWatch();
    /** The writes that were never sent. */
    final Deque<Call> waiting = new ArrayDeque<>();
    /** The writes from acknowledged + 1. */
    final List<Call> numbered = new ArrayList<>();
    /** How many of those the current connection has. */
    int sent;

    long acknowledged;
    /** The highest number whose outcome was reported as unknown. */
    long unknown;
    /** It follows the latest such write that was not given up; or null. */
    Call unconfirmed;
    /** A write that waits for its retry. */
    Call pausedBy;
    /** Where SESSION_OPEN or SESSION_ATTACH was sent. */
    Connection binding;
    /** Where it succeeded. */
    Connection bound;
    /** The latest object that the application got for it. */
    Session handle;

    private int bytes;

    SessionState() {
        new SecureRandom().nextBytes(secret);
    }

    /** Moves a waiting write into the window, if it can. */
    boolean numberNext() {
        while (!waiting.isEmpty() && numbered.size() < WINDOW_WRITES && bytes < WINDOW_BYTES) {
            Call call = waiting.remove();
            if (!call.isFinished) {
                numbered.add(call);
                call.session = this;
                call.seq = acknowledged + numbered.size();
                call.size = call.body.length;
                bytes += call.size;
                return true;
            }
        }
        return false;
    }

    /** Notes a final response, and advances the window. */
    void settle(Call call) {
        call.isSettled = true;
        while (!numbered.isEmpty() && numbered.get(0).isSettled) {
            bytes -= numbered.remove(0).size;
            acknowledged++;
            sent = Math.max(sent - 1, 0);
        }
    }
}
