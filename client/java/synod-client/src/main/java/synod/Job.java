package synod;

import java.util.concurrent.Callable;
import java.util.function.BiConsumer;

/** Work that runs on a thread of its own, without the lock. Its end is always reported, with the lock held. */
final class Job<T> {
    private final Core core;
    private volatile Thread thread;
    private volatile boolean isInterrupted;

    Job(Core core, Callable<T> work, BiConsumer<T, Throwable> onEnd) {
        this.core = core;
        core.threads.start(() -> core.locked(call(work, onEnd)));
    }

    /** Returns the report. */
    private Runnable call(Callable<T> work, BiConsumer<T, Throwable> onEnd) {
        thread = Thread.currentThread();
        try {
            if (isInterrupted) {
                throw new InterruptedException();
            }
            T result = work.call();
            return () -> onEnd.accept(result, null);
        } catch (Exception | Error e) {
            return () -> onEnd.accept(null, e);
        } finally {
            synchronized (this) {
                thread = null;
            }
            Thread.interrupted();
        }
    }

    boolean isCurrentThread() {
        return thread == Thread.currentThread();
    }

    void interrupt() {
        if (!isInterrupted) {
            isInterrupted = true;
            if (thread != null) {
                core.threads.start(this::interruptThread);
            }
        }
    }

    /** May block: an interrupt closes the channel that the thread is using, and waits for its I/O. */
    private synchronized void interruptThread() {
        if (thread != null) {
            thread.interrupt();
        }
    }
}
