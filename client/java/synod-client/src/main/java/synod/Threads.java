package synod;

import static synod.Clock.MILLISECOND;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Future;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The daemon threads of one client, and its queue of callbacks.
 *
 * <p>One thread runs the callbacks, so that a burst of responses does not start a thread for each. While callbacks are
 * waiting, a standby thread takes over as soon as the current one takes too long. A callback may therefore block.
 * While MAX_BLOCKED of them do, the others wait.
 */
final class Threads {
    static final int MAX_BLOCKED = 256;

    private static final long TAKEOVER_MILLIS = 2;
    private static final AtomicInteger COUNT = new AtomicInteger();

    private final ThreadPoolExecutor pool = new ThreadPoolExecutor(
            0, Integer.MAX_VALUE, 5, TimeUnit.SECONDS, new SynchronousQueue<>(), Threads::newThread);
    private final Queue<Runnable> callbacks = new ArrayDeque<>();
    private Thread current;
    /** The current thread, and those that it has replaced. */
    private int running;

    private boolean hasStandby;
    private boolean hasWarned;
    private long lastTaken;

    private static Thread newThread(Runnable body) {
        Thread thread = new Thread(null, body, "synod-" + COUNT.incrementAndGet(), 0, false);
        thread.setDaemon(true);
        return thread;
    }

    /** Runs a job on a thread of its own. Cancelling the result interrupts it. */
    Future<?> start(Runnable job) {
        return pool.submit(() -> {
            try {
                job.run();
            } catch (RuntimeException | Error e) {
                reportUncaught(e);
            }
        });
    }

    static void reportUncaught(Throwable error) {
        Thread.currentThread().getUncaughtExceptionHandler().uncaughtException(Thread.currentThread(), error);
    }

    /** Lets each thread end with its job. Late callbacks still run. */
    void close() {
        pool.setKeepAliveTime(1, TimeUnit.NANOSECONDS);
    }

    void warn(String message) {
        log(System.Logger.Level.WARNING, message);
    }

    /** Logs in a callback, because a log handler is the application's code. */
    void log(System.Logger.Level level, String message) {
        callBack(() -> System.getLogger("synod").log(level, message));
    }

    synchronized void callBack(Runnable callback) {
        callbacks.add(callback);
        if (current == null) {
            notifyAll();
        }
        ensureStandby();
    }

    private void ensureStandby() {
        if (!hasStandby && !callbacks.isEmpty()) {
            start(this::runCallbacks);
            hasStandby = true;
        }
    }

    private void runCallbacks() {
        for (Runnable callback = takeOver(); callback != null; callback = take()) {
            try {
                callback.run();
            } catch (RuntimeException | Error e) {
                reportUncaught(e);
            }
            Thread.interrupted(); // the next callback must not inherit it
        }
    }

    private synchronized Runnable takeOver() {
        while (running == MAX_BLOCKED
                || current != null
                        && !callbacks.isEmpty()
                        && Clock.monotonic() - lastTaken < TAKEOVER_MILLIS * MILLISECOND) {
            if (running == MAX_BLOCKED && !hasWarned) {
                hasWarned = true;
                String advice = MAX_BLOCKED + " stages are blocked, so further futures wait: give them an executor";
                start(() -> System.getLogger("synod").log(System.Logger.Level.WARNING, advice));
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
        if (current == Thread.currentThread() && !callbacks.isEmpty()) {
            Runnable callback = callbacks.remove();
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
