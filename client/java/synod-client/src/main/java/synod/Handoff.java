package synod;

import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;

/**
 * Runs the locked actions of virtual threads on the timer thread. A virtual thread can be without a carrier for any time.
 * If it held the core's lock then, or was first in line for it, no keepalive could be sent. Its methods need no lock.
 */
final class Handoff {
    private static final int BATCH = 64;

    private final Core core;
    private final Queue<Runnable> actions = new ConcurrentLinkedQueue<>();

    Handoff(Core core) {
        this.core = core;
    }

    static boolean isNeeded() {
        return Thread.currentThread().isVirtual();
    }

    private static RuntimeException unchecked(Throwable thrown) {
        if (thrown instanceof Error error) {
            throw error;
        }
        return thrown instanceof RuntimeException known ? known : new IllegalStateException(thrown);
    }

    /** Like {@link Core#read}. An interrupt does not end its wait. */
    <T> T read(Supplier<T> action) {
        CompletableFuture<T> result = CompletableFuture.supplyAsync(() -> core.read(action), actions::add);
        if (core.isStopped) {
            core.threads.start(this::runAll);
        } else {
            core.timers.unpark();
        }
        try {
            return result.join();
        } catch (CompletionException e) {
            throw unchecked(e.getCause());
        }
    }

    boolean isEmpty() {
        return actions.isEmpty();
    }

    /** Runs few enough actions that no timer is late. */
    void runSome() {
        Runnable action;
        for (int i = 0; i < BATCH && (action = actions.poll()) != null; i++) {
            action.run();
        }
    }

    void runAll() {
        while (!isEmpty()) {
            runSome();
        }
    }
}
