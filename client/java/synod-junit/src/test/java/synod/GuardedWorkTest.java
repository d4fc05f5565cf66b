package synod;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Support.children;
import static synod.Support.fails;
import static synod.Support.until;
import static synod.Support.visit;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Function;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import synod.junit.SynodExtension;

/** withLock, and the order in which a client closes. */
@ExtendWith({SynodExtension.class, OnVirtualThread.class})
@Timeout(60)
class GuardedWorkTest {
    private static final LockOption LONG_DELAY = LockOption.delay(Duration.ofSeconds(50));

    private static void awaitInterrupt() {
        assertThrows(InterruptedException.class, new CountDownLatch(1)::await);
    }

    /** Starts work that owns /lock in one of the library's forms. */
    private static void start(SynodClient client, String form, LockOption option, Function<Lock, ?> work) {
        switch (form) {
            case "lead" -> client.lead("/lock", null, work::apply, option);
            case "withLock" ->
                CompletableFuture.runAsync(
                        () -> client.withLock("/lock", work::apply, option), job -> new Thread(job).start());
            default -> startAsync(client, form, lock -> CompletableFuture.completedFuture(work.apply(lock)), option);
        }
    }

    private static <T> CompletableFuture<T> startAsync(
            SynodClient client, String form, Function<Lock, CompletableFuture<T>> work, LockOption... options) {
        return switch (form) {
            case "withLockAsync" -> client.withLockAsync("/lock", work, options);
            case "tryWithLockAsync" -> client.tryWithLockAsync("/lock", work, options);
            default -> client.withTermAsync("/lock", null, work::apply, options);
        };
    }

    @Test
    void withLockReleasesWhateverTheWorkDoes(SynodClient client, SynodClient other) {
        Thread caller = Thread.currentThread();
        assertSame(caller, client.withLock("/lock", lock -> Thread.currentThread()));
        assertThrows(
                IOException.class,
                () -> client.withLock("/lock", lock -> {
                    throw new IOException();
                }));
        fails(ErrorCode.EXISTS, () -> client.withLock("/lock", outer -> client.lock("/lock")));
        assertEquals(0, children(other, "/lock"));

        fails(
                ErrorCode.NOT_HELD,
                () -> client.withLock("/lock", lock -> {
                    other.deleteAsync(lock.contender.node);
                    until(caller::isInterrupted);
                    return null;
                }));
        assertFalse(caller.isInterrupted());
    }

    @ParameterizedTest
    @ValueSource(strings = {"withLockAsync", "tryWithLockAsync", "withTermAsync"})
    void workOwnsTheLockUntilItsStageCompletes(String form, SynodClient client, SynodClient other) {
        CompletableFuture<String> stage = new CompletableFuture<>();
        CompletableFuture<Lock> granted = new CompletableFuture<>();
        CompletableFuture<String> cancelled = startAsync(client, form, lock -> {
            granted.complete(lock);
            return stage;
        });
        granted.join();
        CompletableFuture<String> waiter = other.withLockAsync("/lock", lock -> stage);
        until(() -> children(other, "/lock") == 2);
        assertTrue(waiter.cancel(true));
        until(() -> children(other, "/lock") == 1);

        assertTrue(cancelled.cancel(true));
        assertFalse(granted.join().isHeld());
        assertTrue(client.core.read(client.core.keepalives.holds::isEmpty), "a timer would release the lock");
        client.put("/last", null, granted.join().guard());
        stage.complete("result");
        assertEquals("result", other.withLockAsync("/lock", lock -> stage).join());
        fails(ErrorCode.NOT_FOUND, other.withLockAsync("/lock", lock -> other.getAsync("/none"))::join);
        assertEquals(0, children(other, "/lock"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"withLockAsync", "tryWithLockAsync", "withTermAsync"})
    void theTimeoutOfTheWaitDoesNotLimitTheWork(String form, SynodClient client) {
        long soon = Clock.now() + Duration.ofMinutes(30).toNanos();
        Supplier<Boolean> hasLimit =
                () -> client.core.scopes.stream().anyMatch(scope -> scope.deadline() != 0 && scope.deadline() > soon);
        LockOption hour = LockOption.timeout(Duration.ofHours(1));
        assertFalse(
                startAsync(client, form, lock -> CompletableFuture.completedFuture(client.core.read(hasLimit)), hour)
                        .join());
    }

    @Test
    void aTryDoesNotQueueAndATermHasItsValue(SynodClient client, SynodClient other) {
        CompletableFuture<Leader> leader = client.withTermAsync("/lock", Support.bytes("a"), term -> {
            fails(ErrorCode.HELD, other.tryWithLockAsync("/lock", lock -> other.putAsync("/ran", null))::join);
            return other.leaderAsync("/lock");
        });
        assertArrayEquals(Support.bytes("a"), leader.join().value());
        fails(ErrorCode.NO_LEADER, () -> other.leader("/lock"));
        fails(ErrorCode.NOT_FOUND, () -> other.get("/ran"));
        fails(ErrorCode.BAD_ARGUMENT, client.withTermAsync("/lock", null, Term::closeAsync, LockOption.shared())::join);
    }

    @ParameterizedTest
    @ValueSource(strings = {"lead", "withLock", "withLockAsync", "withTermAsync"})
    void closeWaitsForWorkThatCanStillWrite(String form, SynodClient client, SynodClient other) {
        CompletableFuture<Void> started = new CompletableFuture<>();
        Lock plain = client.lock("/plain");
        other.lock("/busy");
        CompletableFuture<Long> waiter = visit(client, "/busy");
        start(client, form, LONG_DELAY, lock -> {
            Lock nested = client.lock("/nested");
            started.complete(null);
            awaitInterrupt();
            assertFalse(lock.isHeld() || plain.isHeld() || nested.isHeld());
            fails(ErrorCode.CLOSED, waiter::join);
            fails(ErrorCode.CLOSED, () -> client.lock("/new"));
            until(() -> children(other, "/plain") == 0);
            return client.put("/last", null, lock.guard(), nested.guard());
        });
        started.join();
        client.close();
        other.get("/last");
        other.tryLock("/lock");
        other.tryLock("/nested");
    }

    @ParameterizedTest
    @ValueSource(strings = {"lead", "withLock", "withLockAsync"})
    void closeReturnsAtOnceInTheWork(String form, SynodClient client, SynodClient other) {
        CompletableFuture<Void> closing = new CompletableFuture<>();
        start(client, form, LONG_DELAY, lock -> {
            client.close();
            closing.complete(null);
            awaitInterrupt();
            return client.put("/last", null, lock.guard());
        });
        closing.join();
        client.close();
        other.get("/last");
        other.tryLock("/lock");
    }

    @Test
    void aLostLockWhoseSessionSurvivesIsNotReleasedBeforeItsDelay(SynodClient client) {
        Hold hold = client.lock("/lock", LONG_DELAY).contender.hold;
        long lost = Clock.now();
        client.core.locked(() -> hold.end(ErrorCode.NOT_RENEWED.error()));
        until(() -> client.core.read(() -> hold.cleanupAt != 0));
        assertTrue(hold.cleanupAt - lost > 50 * Clock.SECOND);
    }

    @Test
    void workThatOutlastsTheWaitKeepsItsLockButNotTheInstance(SynodClient client, SynodClient other) {
        CompletableFuture<Lock> started = new CompletableFuture<>();
        CompletableFuture<Void> gate = new CompletableFuture<>();
        client.register("web", Instance.onPort(80));
        start(client, "lead", LockOption.delay(Duration.ZERO), lock -> started.complete(lock) && gate.join() == null);
        started.join();
        assertTrue(fails(ErrorCode.TIMEOUT, client::close).getMessage().contains("/lock"));
        gate.complete(null);
        other.put("/unfenced", null, started.join().guard());
        until(() -> children(other, "/services/web") == 0);
    }
}
