package synod;

import java.util.concurrent.Callable;
import java.util.function.BiConsumer;

/** Work that runs on a thread of its own, without the lock. Its end is always reported, with the lock held. */
final class Job<T> {
    private final Core core;
    private Thread thread;
    private boolean isInterrupted;

    Job(Core core, Callable<T> work, BiConsumer<T, Throwable> onEnd) {
        this.core = core;
        core.threads.start(() -> {
            Runnable report = call(work, onEnd);
            core.locked(() -> {
                thread = null;
                Thread.interrupted();
                report.run();
            });
        });
    }

    private Runnable call(Callable<T> work, BiConsumer<T, Throwable> onEnd) {
        try {
            if (core.read(this::begin)) {
                T result = work.call();
                return () -> onEnd.accept(result, null);
            }
            throw new InterruptedException();
        } catch (Exception | Error e) {
            return () -> onEnd.accept(null, e);
        }
    }

    private boolean begin() {
        thread = Thread.currentThread();
        return !isInterrupted;
    }

    boolean isCurrentThread() {
        return thread == Thread.currentThread();
    }

    /** Interrupts the work, unless the work itself is the caller. */
    void interrupt() {
        isInterrupted = true;
        if (thread != null && !isCurrentThread()) {
            thread.interrupt();
        }
    }
}
