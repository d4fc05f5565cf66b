package synod;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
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
    /** Null before Java 21. */
    private static final MethodHandle IS_VIRTUAL = findIsVirtual();

    private final Core core;
    private final Queue<Runnable> actions = new ConcurrentLinkedQueue<>();

    Handoff(Core core) {
        this.core = core;
    }

    private static MethodHandle findIsVirtual() {
        try {
            return MethodHandles.publicLookup()
                    .findVirtual(Thread.class, "isVirtual", MethodType.methodType(boolean.class));
        } catch (ReflectiveOperationException e) {
            return null;
        }
    }

    static boolean isNeeded() {
        try {
            return IS_VIRTUAL != null && (boolean) IS_VIRTUAL.invokeExact(Thread.currentThread());
        } catch (Throwable e) {
            throw unchecked(e);
        }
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
