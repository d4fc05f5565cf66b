package synod;

import static synod.Clock.MILLISECOND;

import java.util.ArrayDeque;
import java.util.Queue;

/**
 * A queue of callbacks. It has its own lock.
 *
 * <p>One thread runs them, so that a burst of responses does not start a thread for each. While callbacks are waiting, a
 * standby thread takes over as soon as the current one takes too long. A callback may therefore block. While MAX_BLOCKED
 * of them do, the others wait.
 */
final class Callbacks {
    static final int MAX_BLOCKED = 256;

    private static final long TAKEOVER_MILLIS = 2;

    private final Threads threads;
    private final Queue<Runnable> queue = new ArrayDeque<>();
    private Thread current;
    /** The current thread, and those that it has replaced. */
    private int running;

    private boolean hasStandby;
    private boolean hasWarned;
    private long lastTaken;

    Callbacks(Threads threads) {
        this.threads = threads;
    }

    synchronized void add(Runnable callback) {
        queue.add(callback);
        if (current == null) {
            notifyAll();
        }
        ensureStandby();
    }

    private void ensureStandby() {
        try {
            if (!hasStandby && !queue.isEmpty()) {
                threads.start(this::run);
                hasStandby = true;
            }
        } catch (OutOfMemoryError e) { // the current thread or the next callback makes up for it
            hasStandby = false;
        }
    }

    private void run() {
        for (Runnable callback = takeOver(); callback != null; callback = take()) {
            Threads.runReporting(callback);
            Thread.interrupted(); // the next callback must not inherit it
        }
    }

    private synchronized Runnable takeOver() {
        while (running == MAX_BLOCKED
                || current != null
                        && !queue.isEmpty()
                        && Clock.monotonic() - lastTaken < TAKEOVER_MILLIS * MILLISECOND) {
            if (running == MAX_BLOCKED && !hasWarned) {
                hasWarned = true;
                String advice = MAX_BLOCKED + " stages are blocked, so further futures wait: give them an executor";
                threads.start(() -> System.getLogger("synod").log(System.Logger.Level.WARNING, advice));
            }
            try {
                wait(running == MAX_BLOCKED ? 0 : TAKEOVER_MILLIS);
            } catch (InterruptedException e) {
                continue; // a stale interrupt by the application must not end the standby
            }
        }
        hasStandby = false;
        current = Thread.currentThread();
        running++;
        return take();
    }

    private synchronized Runnable take() {
        if (current == Thread.currentThread() && !queue.isEmpty()) {
            Runnable callback = queue.remove();
            lastTaken = Clock.monotonic();
            ensureStandby();
            return callback;
        }
        current = current == Thread.currentThread() ? null : current;
        if (running-- == MAX_BLOCKED) {
            notifyAll();
        }
        return null;
    }
}
