package synod;

import java.util.concurrent.Callable;
import java.util.function.BiConsumer;

/** Work that runs without the lock, and that the library can interrupt. */
final class Job {
    private final Core core;
    private volatile Thread thread;
    private volatile boolean isInterrupted;
    private boolean hasInterruptedThread;

    Job(Core core) {
        this.core = core;
    }

    /** Runs work on a thread of its own. Its end is always reported, with the lock held. */
    static <T> Job start(Core core, Callable<T> work, BiConsumer<T, Throwable> onEnd) {
        Job job = new Job(core);
        spawn(core, () -> job.call(work), onEnd);
        return job;
    }

    static <T> void spawn(Core core, Callable<T> work, BiConsumer<T, Throwable> onEnd) {
        core.threads.start(() -> {
            T result;
            try {
                result = work.call();
            } catch (Exception | Error e) {
                core.locked(() -> onEnd.accept(null, e));
                return;
            }
            core.locked(() -> onEnd.accept(result, null));
        });
    }

    /** Runs work on this thread, unless it is already interrupted. The thread does not keep the job's interrupt. */
    <T> T call(Callable<T> work) throws Exception {
        thread = Thread.currentThread();
        try {
            if (isInterrupted) {
                throw new InterruptedException();
            }
            return work.call();
        } finally {
            synchronized (this) {
                thread = null;
                if (hasInterruptedThread) {
                    Thread.interrupted();
                }
            }
        }
    }

    boolean runsOn(Thread other) {
        return other != null && thread == other;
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
            hasInterruptedThread = true;
            thread.interrupt();
        }
    }
}
