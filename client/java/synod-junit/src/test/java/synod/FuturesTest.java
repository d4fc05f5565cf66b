package synod;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Support.children;
import static synod.Support.fails;
import static synod.Support.until;
import static synod.Support.visit;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.time.Duration;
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
    void aWaitThatEndsTakesNoEventAndLeavesAUsableFuture(String how, SynodClient client) throws Exception {
        Watch watch = client.watch("/node");
        CompletableFuture<Event> future = watch.nextAsync();
        switch (how) {
            case "timeout" -> timesOut(future);
            case "interrupt" -> {
                Thread.currentThread().interrupt();
                assertThrows(InterruptedException.class, future::get);
            }
            default -> timesOut(future.orTimeout(1, TimeUnit.HOURS));
        }
        assertEquals(
                client.put("/node", null).revision(), watch.next(Support.WAIT).revision());
        assertEquals(client.put("/node", null).revision(), future.get().revision());
    }

    @Test
    void aLoopOfShortWaitsKeepsItsPlace(SynodClient client, SynodClient other) {
        Lock held = other.lock("/lock");
        CompletableFuture<Long> first = visit(client, "/lock");
        until(() -> children(other, "/lock") == 2);
        CompletableFuture<Long> later = visit(other, "/lock");
        IntStream.range(0, 5).forEach(i -> timesOut(first));
        held.close();
        assertTrue(first.join() < later.join());
    }

    @Test
    void aDroppedLockOrFutureKeepsItsLock(SynodClient client, SynodClient other) {
        CompletableFuture<Void> started = new CompletableFuture<>();
        CompletableFuture<Void> work = new CompletableFuture<>();
        Reference<?> dropped = new WeakReference<>(client.lock("/blocking"));
        client.withLockAsync("/working", lock -> {
            started.complete(null);
            return work;
        });
        started.join();
        until(() -> collects(dropped));
        fails(ErrorCode.HELD, () -> other.tryLock("/blocking"));
        fails(ErrorCode.HELD, () -> other.tryLock("/working"));
        work.complete(null);
        other.lock("/working");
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
        CompletableFuture<Watch> opened = client.watchAsync("/node");
        opened.join();
        CompletableFuture<Void> stage = opened.thenCompose(watch -> new CompletableFuture<>());
        assertSame(stage, stage.orTimeout(1, TimeUnit.HOURS));
        assertTrue(stage.completeExceptionally(new TimeoutException()));
        assertTrue(stage.isCompletedExceptionally());

        Lock held = client.lock("/lock");
        CompletableFuture<Long> waiter = visit(other, "/lock");
        assertTrue(waiter.copy().cancel(true));
        held.close();
        assertTrue(waiter.join() > held.token());
    }

    @Test
    void aTimeoutReachesTheLockThatAStageHasAskedFor(SynodClient client, SynodClient other) {
        other.lock("/lock");
        CompletableFuture<Long> token =
                client.getAsync("/").thenCompose(node -> visit(client, "/lock")).thenApply(granted -> granted);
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
