package synod;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Clock.MILLISECOND;
import static synod.Support.WAIT;
import static synod.Support.children;
import static synod.Support.fails;
import static synod.Support.interrupted;
import static synod.Support.until;
import static synod.Support.visit;

import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import synod.junit.SynodExtension;
import synod.junit.SynodMember;

/** Calls that are given up, by an interrupt, a timeout or their future. */
@ExtendWith({SynodExtension.class, OnVirtualThread.class})
@Timeout(60)
class CancellationTest {
    private static void giveUp(CompletableFuture<?> future, String how) {
        switch (how) {
            case "cancel" -> future.cancel(false);
            case "orTimeout" -> future.orTimeout(1, TimeUnit.MILLISECONDS);
            case "completeOnTimeout" -> future.completeOnTimeout(null, 1, TimeUnit.MILLISECONDS);
            default -> future.thenApply(result -> result).orTimeout(1, TimeUnit.MILLISECONDS);
        }
        until(future::isDone);
    }

    @ParameterizedTest
    @ValueSource(strings = {"cancel", "orTimeout", "completeOnTimeout", "a dependent stage"})
    void aWriteHasAnUnknownOutcomeOnlyIfItWasSent(String how, SynodMember member, SynodClient client) {
        client.session();
        CompletableFuture<Result> sent = client.core.read(
                () -> { // the client cannot notice the crash before it sends
                    member.kill();
                    return client.putAsync("/sent", null);
                });
        giveUp(sent, how);
        fails(ErrorCode.UNKNOWN_OUTCOME, sent::join);
        until(() -> client.status().endpoint().isEmpty());

        CompletableFuture<Result> unsent = client.putAsync("/unsent", null);
        giveUp(unsent, how);
        assertFalse(unsent.handle((result, error) -> error instanceof SynodException)
                .join());
        member.restart();
        client.put("/later", null);
        fails(ErrorCode.NOT_FOUND, () -> client.get("/unsent"));
    }

    @Test
    void aCancelledWaiterLeavesTheQueue(SynodClient holder, SynodClient client) {
        holder.lock("/lock");
        for (String how : List.of("cancel", "orTimeout", "completeOnTimeout", "a dependent stage")) {
            CompletableFuture<Long> waiter = visit(client, "/lock");
            until(() -> children(holder, "/lock") == 2);
            giveUp(waiter, how);
            until(() -> children(holder, "/lock") == 1);
        }
        fails(
                ErrorCode.TIMEOUT,
                () -> visit(client, "/lock", LockOption.timeout(Duration.ofMillis(50)))
                        .orTimeout(1, TimeUnit.HOURS)
                        .join());
        Thread caller = Thread.currentThread();
        until(() -> children(holder, "/lock") == 1);
        CompletableFuture.runAsync(() -> until(() -> children(holder, "/lock") == 2))
                .thenRun(caller::interrupt);
        fails(ErrorCode.CANCELLED, () -> client.lock("/lock"));
        assertTrue(Thread.interrupted());
        until(() -> children(holder, "/lock") == 1);
    }

    @Test
    void cancellingAtAnyMomentLeaksNothingAndLosesNoEvent(SynodClient client) {
        Random random = new Random(1);
        Watch watch = client.watch("/counter");
        for (int round = 0; round < 300; round++) {
            CompletableFuture<Result> write = client.putAsync("/counter", null);
            CompletableFuture<Event> event = watch.nextAsync();
            List<CompletableFuture<Long>> locks = Stream.generate(() -> visit(client, "/lock", LockOption.shared()))
                    .limit(2)
                    .toList();
            LockSupport.parkNanos(random.nextLong(3 * MILLISECOND));
            locks.forEach(lock -> lock.cancel(false));
            assertEquals(write.join().revision(), (event.cancel(false) ? watch.next(WAIT) : event.join()).revision());
        }
        watch.close();
        until(() -> children(client, "/lock") == 0);
        Core core = client.core;
        until(() -> core.read(() -> core.scopes.isEmpty()
                && core.works.isEmpty()
                && core.turns.isEmpty()
                && core.contenders.isEmpty()
                && core.subscriptions.size() == 1 // the session keeps its lock watch
                && core.keepalives.leases.isEmpty()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"cancel", "orTimeout", "completeOnTimeout"})
    void theStageThatClosesAResultIsNotSkipped(String how, SynodClient client) {
        CompletableFuture<Runnable> queued = new CompletableFuture<>();
        CompletableFuture<Void> stage =
                client.registerAsync("web", Instance.onPort(80)).thenAcceptAsync(Registration::close, queued::complete);
        queued.join();
        switch (how) {
            case "cancel" -> assertTrue(stage.cancel(true));
            case "orTimeout" -> assertTimesOut(stage);
            default -> stage.completeOnTimeout(null, 1, TimeUnit.MILLISECONDS).join();
        }
        assertTrue(stage.isDone());
        queued.join().run();
        assertEquals(0, children(client, "/services/web"));
    }

    @Test
    void otherStagesTimeOutAsUsual(SynodClient client) {
        CompletableFuture<Node> read = client.getAsync("/");
        read.join();
        CompletableFuture<Void> stage = read.thenCompose(node -> new CompletableFuture<>());
        assertTimesOut(stage);
        assertTrue(stage.isCompletedExceptionally());
        assertTimesOut(client.lock("/lock").whenLost());
    }

    private static void assertTimesOut(CompletableFuture<?> future) {
        assertInstanceOf(
                TimeoutException.class,
                future.orTimeout(1, TimeUnit.MILLISECONDS)
                        .handle((result, error) -> error)
                        .join());
    }

    @Test
    void closingTakesEffectOnAnInterruptedThread(SynodClient client, SynodClient other) {
        Lease lease = client.grantLease(Duration.ofHours(1));
        client.put("/leased/node", null, WriteOption.parents(), WriteOption.lease(lease.id()));
        Lock lock = client.lock("/lock");
        Term term = client.campaign("/election", null);
        Registration registration = client.register("web", Instance.onPort(80));
        Stream.<Runnable>of(lease::close, lock::close, term::close, registration::close)
                .forEach(Support::interrupted);
        Stream.of("/leased", "/lock", "/election", "/services/web")
                .forEach(path -> until(() -> children(other, path) == 0));
        lock.close();
        interrupted(() -> fails(ErrorCode.CANCELLED, () -> client.put("/unsent", null)));

        client.lock("/lock");
        interrupted(client::close);
        assertEquals(0, children(other, "/lock"));
        fails(ErrorCode.NOT_FOUND, () -> other.get("/unsent"));
    }

    @Test
    void orTimeoutReplacesTheRequestTimeout(SynodMember member) {
        member.kill();
        try (SynodClient client =
                SynodClient.connectInBackground(member.config().withRequestTimeout(Duration.ofMillis(500)))) {
            CompletableFuture<Node> patient = client.getAsync("/").orTimeout(1, TimeUnit.HOURS);
            assertTrue(
                    fails(ErrorCode.TIMEOUT, () -> client.get("/")).getMessage().contains(member.endpoint()));
            member.restart();
            assertEquals("/", patient.join().path());
        }
    }
}
