package synod;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Clock.MILLISECOND;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.function.Executable;

/** Helpers of the tests that use a member. */
final class Support {
    static final Duration WAIT = Duration.ofSeconds(30);

    private Support() {}

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    static SynodException fails(ErrorCode code, Executable call) {
        Throwable thrown = assertThrows(RuntimeException.class, call);
        SynodException error = assertInstanceOf(
                SynodException.class, thrown instanceof CompletionException ? thrown.getCause() : thrown);
        assertEquals(code, error.code(), error.getMessage());
        return error;
    }

    static void until(BooleanSupplier condition) {
        for (long deadline = System.nanoTime() + WAIT.toNanos();
                !condition.getAsBoolean();
                LockSupport.parkNanos(2 * MILLISECOND)) {
            assertTrue(System.nanoTime() < deadline, "the condition has not come true");
        }
    }

    static int children(SynodClient client, String path) {
        return client.listAsync(path)
                .thenApply(listing -> listing.children().size())
                .exceptionally(missing -> 0)
                .join();
    }

    /** Waits for a lock, releases it at once, and returns its token. */
    static CompletableFuture<Long> visit(SynodClient client, String path, LockOption... options) {
        return client.withLockAsync(path, lock -> CompletableFuture.completedFuture(lock.token()), options);
    }

    /** Runs an action on an interrupted thread, which must stay interrupted. */
    static void interrupted(Runnable action) {
        Thread.currentThread().interrupt();
        try {
            action.run();
        } finally {
            assertTrue(Thread.interrupted());
        }
    }
}
