package synod;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Support.children;
import static synod.Support.fails;
import static synod.Support.until;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import synod.junit.SynodExtension;

/** The contract of CompletableFuture, and results that the application has not received. */
@ExtendWith({SynodExtension.class, OnVirtualThread.class})
@Timeout(60)
class FuturesTest {
    private static void timesOut(CompletableFuture<?> future) {
        assertThrows(TimeoutException.class, () -> future.get(10, TimeUnit.MILLISECONDS));
    }

    private static boolean collects(Reference<?> reference) {
        System.gc();
        return reference.refersTo(null);
    }

    @ParameterizedTest
    @ValueSource(strings = {"timeout", "interrupt", "timeout before orTimeout"})
    void aWaitThatEndsLeavesNoLockAndAUsableFuture(String how, SynodClient client, SynodClient other) throws Exception {
        Lock held = other.lock("/lock");
        CompletableFuture<Lock> future = client.lockAsync("/lock");
        until(() -> children(other, "/lock") == 2);
        switch (how) {
            case "timeout" -> timesOut(future);
            case "interrupt" -> {
                Thread.currentThread().interrupt();
                assertThrows(InterruptedException.class, future::get);
            }
            default -> timesOut(future.orTimeout(1, TimeUnit.HOURS));
        }
        held.close();
        until(() -> children(other, "/lock") == 0);
        try (Lock lock = future.get()) {
            client.put("/done", null, lock.guard());
        }
    }

    @Test
    void aLoopOfShortWaitsKeepsItsPlace(SynodClient client, SynodClient other) {
        Lock held = other.lock("/lock");
        CompletableFuture<Lock> future = client.lockAsync("/lock");
        until(() -> children(other, "/lock") == 2);
        CompletableFuture<Lock> later = other.lockAsync("/lock");
        IntStream.range(0, 5).forEach(i -> timesOut(future));
        held.close();
        assertTrue(future.join().isHeld());
        assertFalse(later.isDone());
    }

    @Test
    void aDroppedFutureReleasesItsLockAndAReceivedLockStays(SynodClient client, SynodClient other) {
        client.lock("/kept/blocking");
        client.lockAsync("/kept/joined").join();
        client.lockAsync("/kept/stage").thenAccept(lock -> {}).join();
        CompletableFuture.completedFuture(null)
                .thenCompose(none -> client.lockAsync("/kept/composed"))
                .join();
        CompletableFuture<Lock> late = client.lockAsync("/kept/any");
        CompletableFuture<Lock> unasked = client.lockAsync("/kept/unasked");
        client.lockAsync("/dropped");
        until(() -> children(other, "/dropped") == 1);
        CompletableFuture.anyOf(late).join();
        late = null;
        until(() -> {
            System.gc();
            return children(other, "/dropped") == 0;
        });
        for (String name : List.of("blocking", "joined", "stage", "composed", "any", "unasked")) {
            fails(ErrorCode.HELD, () -> other.tryLock("/kept/" + name));
        }
        assertTrue(unasked.isDone() && unasked.join().isHeld());
    }

    @Test
    void anEventStaysForTheNextCall(SynodClient client) throws Exception {
        Watch watch = client.watch("/node");
        CompletableFuture<Event> first = watch.nextAsync();
        timesOut(first);
        for (int round = 0; round < 3; round++) {
            timesOut(watch.nextAsync());
            watch.nextAsync();
            CompletableFuture<Void> timer = new CompletableFuture<>();
            CompletableFuture.anyOf(watch.nextAsync(), timer);
            timer.complete(null);
            long revision = client.put("/node", null).revision();
            assertEquals(revision, watch.nextAsync().get(1, TimeUnit.MINUTES).revision());
        }
        long revision = client.put("/node", null).revision();
        assertEquals(revision, ((Event) CompletableFuture.anyOf(first).join()).revision());

        CompletableFuture<Event> polled = watch.nextAsync();
        client.put("/node", null);
        until(() -> polled.getNow(null) != null);
    }

    @Test
    void aStageCanAlwaysBeCompletedAndACopyIsDetached(SynodClient client, SynodClient other) {
        CompletableFuture<Lock> granted = client.lockAsync("/lock");
        granted.join();
        CompletableFuture<Void> stage = granted.thenCompose(lock -> new CompletableFuture<>());
        assertSame(stage, stage.orTimeout(1, TimeUnit.HOURS));
        assertTrue(stage.completeExceptionally(new TimeoutException()));
        assertTrue(stage.isCompletedExceptionally());

        CompletableFuture<Lock> waiter = other.lockAsync("/lock");
        assertTrue(waiter.copy().cancel(true));
        granted.join().close();
        assertTrue(waiter.join().isHeld());
    }

    @Test
    void aTimeoutReachesTheLockThatAStageHasAskedFor(SynodClient client, SynodClient other) {
        other.lock("/lock");
        CompletableFuture<Long> token = client.getAsync("/")
                .thenCompose(node -> client.lockAsync("/lock"))
                .thenApply(Lock::token);
        until(() -> children(other, "/lock") == 2);
        assertInstanceOf(
                TimeoutException.class,
                assertThrows(CompletionException.class, token.orTimeout(1, TimeUnit.MILLISECONDS)::join)
                        .getCause());
        until(() -> children(other, "/lock") == 1);
    }

    @Test
    void eachCallerHasItsOwnNoticeOfALossAndAskingCostsNoMemory(SynodClient client) {
        Lock lock = client.lock("/lock");
        CompletableFuture<Void> gate = new CompletableFuture<>();
        CompletableFuture<?> blocked = lock.whenLost().thenRun(gate::join);
        CompletableFuture<Object> any = CompletableFuture.anyOf(lock.whenLost());
        CompletableFuture<SynodException> late = lock.whenLost();
        assertTrue(lock.whenLost().cancel(true));
        Reference<?> dropped = new WeakReference<>(lock.whenLost());
        IntStream.range(0, 4 * Notice.RECENT).forEach(i -> lock.whenLost());
        CompletableFuture<ErrorCode> code = late.thenApply(SynodException::code);
        late = null;
        until(() -> collects(dropped));
        lock.close();
        assertEquals(ErrorCode.NOT_HELD, code.join());
        any.join();
        gate.complete(null);
        blocked.join();
        assertTrue(lock.whenLost().isDone());
    }

    @Test
    void aTimeoutOfZeroGetsAFreeLock(SynodClient client, SynodClient other) {
        LockOption zero = LockOption.timeout(Duration.ZERO);
        assertTrue(client.lock("/lock", zero).isHeld());
        fails(ErrorCode.TIMEOUT, () -> client.lock("/lock", zero));
        fails(ErrorCode.TIMEOUT, () -> other.lock("/lock", zero));
        fails(ErrorCode.HELD, () -> other.tryLock("/lock", zero));
    }
}
