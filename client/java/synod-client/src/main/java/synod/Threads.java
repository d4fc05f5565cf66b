package synod;

import java.util.concurrent.Future;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** A pool of daemon threads that belongs to one client. */
final class Threads {
    private static final AtomicInteger COUNT = new AtomicInteger();
    private static final ThreadLocal<Threads> POOL_OF_THREAD = new ThreadLocal<>();

    /** For the results of calls, and for the log. */
    final Callbacks callbacks = new Callbacks(this);
    /** For the futures of the "when" methods, which blocked stages of calls must not delay. */
    final Callbacks notices = new Callbacks(this);

    private final ThreadPoolExecutor pool = new ThreadPoolExecutor(
            0, Integer.MAX_VALUE, 5, TimeUnit.SECONDS, new SynchronousQueue<>(), this::newThread);

    private Thread newThread(Runnable worker) {
        Runnable body = () -> {
            POOL_OF_THREAD.set(this);
            worker.run();
        };
        Thread thread = new Thread(null, body, "synod-" + COUNT.incrementAndGet(), 0, false);
        thread.setDaemon(true);
        return thread;
    }

    boolean includesCurrent() {
        return POOL_OF_THREAD.get() == this;
    }

    /** Runs a job on a thread of its own. Cancelling the result interrupts it. */
    Future<?> start(Runnable job) {
        return pool.submit(() -> runReporting(job));
    }

    /** Runs a job, and never throws. */
    static void runReporting(Runnable job) {
        try {
            job.run();
        } catch (RuntimeException | Error e) {
            reportUncaught(e);
        }
    }

    /** Never throws. */
    static void reportUncaught(Throwable error) {
        try {
            Thread.currentThread().getUncaughtExceptionHandler().uncaughtException(Thread.currentThread(), error);
        } catch (RuntimeException | Error e) {
            return; // printing needs memory too, and the calling loop must go on
        }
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
        callbacks.add(() -> System.getLogger("synod").log(level, message));
    }
}
