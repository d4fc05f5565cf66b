package synod;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Support.WAIT;
import static synod.Support.bytes;
import static synod.Support.children;
import static synod.Support.fails;
import static synod.Support.until;
import static synod.Support.visit;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.channels.spi.AbstractInterruptibleChannel;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import synod.junit.SynodExtension;
import synod.junit.SynodMember;

/** Which threads run the application's code, and what blocking there can delay. */
@ExtendWith({SynodExtension.class, OnVirtualThread.class})
@Timeout(60)
class ThreadsTest {
    /** Like a FileChannel on a disk that hangs, it also blocks the thread that interrupts its reader. */
    private static final class HungFile extends AbstractInterruptibleChannel {
        private final CompletableFuture<Void> gate;

        HungFile(CompletableFuture<Void> gate) {
            this.gate = gate;
        }

        void read() throws IOException {
            begin();
            gate.join();
            end(true);
        }

        @Override
        protected void implCloseChannel() {
            gate.join();
        }
    }

    private static Set<Thread> threads() {
        return Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> thread.getName().startsWith("synod-"))
                .collect(Collectors.toSet());
    }

    @Test
    void dependentStagesMayBlockAndCallTheClientUpToALimit(SynodClient client, SynodClient other) {
        CompletableFuture<Void> gate = new CompletableFuture<>();
        AtomicInteger blocked = new AtomicInteger();
        Lock lock = client.lock("/lock");
        Watch watch = client.watch("/start");
        List<CompletableFuture<Void>> stages = Stream.generate(() -> watch.nextAsync()
                        .exceptionally(closed -> null)
                        .thenRun(() -> {
                            client.get("/");
                            client.getAsync("/").thenApply(Node::path).join();
                            blocked.incrementAndGet();
                            gate.join();
                        }))
                .limit(Callbacks.MAX_BLOCKED + 20)
                .toList();
        watch.close();
        until(() -> blocked.get() == Callbacks.MAX_BLOCKED);
        CompletableFuture<SynodException> loss = lock.whenLost();
        other.delete(lock.contender.node);
        until(loss::isDone);
        assertEquals(Callbacks.MAX_BLOCKED, blocked.get());
        gate.complete(null);
        stages.forEach(CompletableFuture::join);
        client.putAsync("/b", null).thenRun(client::close).join();
    }

    @Test
    void anErrorDoesNotEndTheKeepalivesAndTheStatusReportsTheirAbsence(SynodMember member) {
        AtomicBoolean isFailing = new AtomicBoolean(true);
        try (SynodClient client = SynodClient.connect(member.config())) {
            Core core = client.core;
            core.locked(() -> core.timers.at(0, new Runnable() {
                @Override
                public void run() {
                    Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
                        throw new OutOfMemoryError("while reporting");
                    });
                    if (isFailing.get()) {
                        core.timers.at(0, this);
                        throw new OutOfMemoryError("for a test");
                    }
                }
            }));
            until(() -> client.status().problem().toString().contains("for a test"));
            isFailing.set(false);
            until(() -> client.status().problem().isEmpty());
            Owner session = client.lock("/lock").contender.owner;
            long firstDeadline = session.deadline;
            until(() -> session.deadline > firstDeadline);
        }
    }

    @Test
    void slowChecksFiltersAndLookupsDoNotDelayKeepalives(SynodMember member) {
        CompletableFuture<Void> gate = new CompletableFuture<>();
        AtomicInteger runs = new AtomicInteger();
        try (SynodClient client = SynodClient.connect(member.config().withSessionTimeout(Duration.ofSeconds(3)))) {
            client.core.serviceNames.lookup =
                    host -> gate.thenApply(opened -> new InetAddress[0]).join();
            Lock lock = client.lock("/lock");
            long firstDeadline = lock.contender.owner.deadline;
            client.register("plain", Instance.onPort(80));
            client.resolve(
                    "plain", ResolverOption.inBackground(), ResolverOption.filter(instance -> gate.join() == null));
            Check stuck = Check.of(() -> {
                        runs.incrementAndGet();
                        new HungFile(gate).read();
                    })
                    .withTimeout(Duration.ofMillis(50))
                    .withInterval(Duration.ofMillis(50));
            Registration registration = client.register("web", Instance.onPort(80), stuck, Check.tcp("slow.test:80"));
            until(() -> Clock.now() > firstDeadline);
            lock.check();
            assertEquals(Health.CRITICAL, registration.instance().health());
            assertEquals(1, runs.get());
        } finally {
            gate.complete(null);
        }
    }

    @Test
    void aMemberIsReachedWhileItsNameServerHangs(SynodMember member) {
        CompletableFuture<Void> gate = new CompletableFuture<>();
        try (SynodClient client = SynodClient.connect(
                member.config().withEndpoints(member.endpoint().replace("127.0.0.1", "localhost")))) {
            client.core.memberNames.lookup =
                    host -> gate.thenApply(opened -> new InetAddress[0]).join();
            until(() -> client.core.read(() -> !client.core.route.members.isEmpty()));
            client.core.locked(() -> client.core.route.learn(List.of())); // only the name is left
            member.restart();
            assertEquals("/", client.get("/").path());
        } finally {
            gate.complete(null);
        }
    }

    @Test
    void threadsAreFewDaemonsThatEndWithTheClient(SynodMember member) {
        until(() -> threads().isEmpty());
        SynodClient client = member.client();
        IntStream.range(0, 2000)
                .mapToObj(i -> client.putAsync("/a", null).thenApply(Result::version))
                .toList()
                .forEach(CompletableFuture::join);
        assertTrue(threads().size() < 20 && threads().stream().allMatch(Thread::isDaemon), threads()::toString);

        client.register(
                "web",
                Instance.onPort(80),
                Check.of(new CountDownLatch(1)::await).withTimeout(WAIT));
        Candidate candidate = client.lead("/election", null, term -> new CountDownLatch(1).await());
        until(() -> children(client, "/election") == 1);
        List<CompletableFuture<?>> waits = List.of(
                client.watch("/b").nextAsync(),
                visit(client, "/election"),
                client.resolve("none").whenAvailable(),
                candidate.whenEnded());
        client.close();
        waits.forEach(wait -> fails(ErrorCode.CLOSED, wait::join));
        fails(ErrorCode.CLOSED, () -> client.getAsync("/").join());
        until(() -> threads().isEmpty());
    }

    @Test
    void aHandoverAmongManyInstancesDoesNotOverflowTheStack(SynodMember member, SynodClient standby) {
        Instance instance = Instance.onPort(80).withAddress("127.0.0.1");
        // This ID comes first in a hash table.
        Registration successor = standby.register("web", instance.withId("a3229"));
        SynodClient client = SynodClient.connect(member.config());
        client.register("web", instance.withId("a3229"));
        IntStream.range(0, 4000)
                .mapToObj(i -> client.registerAsync("web", instance.withId("i" + i)))
                .toList()
                .forEach(CompletableFuture::join);
        // A slow machine may not confirm it in time, but close() must return.
        CompletableFuture<Void> closed = CompletableFuture.runAsync(client::close);
        until(closed::isDone);
        until(() -> successor.state() == Registration.State.REGISTERED);
    }

    @Test
    void endingALeaseDoesNotScanTheOthers(SynodClient client) {
        Core core = client.core;
        core.locked(
                () -> { // a scan would exceed the timeout
                    SynodException reason = ErrorCode.CLOSED.error();
                    for (int id = 1; id <= 100_000; id++) {
                        Owner lease = new Owner();
                        lease.id = id;
                        core.keepalives.keep(lease);
                        new Hold(core, lease, () -> {});
                    }
                    IntStream.rangeClosed(1, 100_000).forEach(id -> core.keepalives.endLease(id, reason));
                    assertTrue(core.keepalives.leases.isEmpty());
                });
    }

    @Test
    void aCandidateEndsWithTheExceptionOfItsWork(SynodClient client) {
        Exception mistake = new Exception("mistake");
        Candidate candidate = client.lead("/election", null, term -> {
            throw mistake;
        });
        assertSame(mistake, fails(ErrorCode.OTHER, candidate::await).getCause());
        fails(ErrorCode.NO_LEADER, () -> client.leader("/election"));
        // The code decides whether a term may have been lost, so a future must not hide it.
        fails(
                ErrorCode.NOT_FOUND,
                client.lead("/election", null, term -> client.getAsync("/none").join())::await);
    }

    @Test
    void aFilterThatThrowsSkipsOnlyThatInstance(SynodClient client) {
        Registration first = client.register("web", Instance.onPort(1).withMetadata(Map.of("tier", "gold")));
        Resolver resolver = client.resolve(
                "web",
                ResolverOption.filter(
                        instance -> instance.metadata().get("tier").equals("gold")));
        assertEquals(1, resolver.pick().port());
        client.register("web", Instance.onPort(2));
        first.close();
        until(() -> resolver.instances().isEmpty());
    }

    @Test
    void manyChangesAtOnceTestAWaiterOnce(SynodClient client) {
        Signal signal = new Signal(client.core);
        AtomicInteger tests = new AtomicInteger();
        signal.waiters.put(new Step<>(), tests::incrementAndGet);
        client.core.locked(() -> IntStream.range(0, 100).forEach(i -> signal.fire()));
        assertEquals(1, tests.get());
    }

    @Test
    void aClosedCandidateResignsOnlyAfterItsWorkHasReturned(SynodClient client) {
        CompletableFuture<Void> started = new CompletableFuture<>();
        CompletableFuture<Leader> afterInterrupt = new CompletableFuture<>();
        Candidate candidate = client.lead("/election", bytes("value"), term -> {
            started.complete(null);
            assertThrows(InterruptedException.class, new CountDownLatch(1)::await);
            afterInterrupt.complete(client.leader("/election"));
        });
        started.join();
        candidate.close();
        assertArrayEquals(bytes("value"), afterInterrupt.getNow(Leader.NONE).value());
        fails(ErrorCode.NO_LEADER, () -> client.leader("/election"));

        CompletableFuture<Candidate> own = new CompletableFuture<>();
        own.complete(client.lead("/election", null, term -> {
            own.join().close();
            new CountDownLatch(1).await();
        }));
        own.join().whenEnded().orTimeout(WAIT.toSeconds(), TimeUnit.SECONDS).join();
    }

    @Test
    void concurrentUpdatesAreAllApplied(SynodClient client) {
        Registration registration = client.register("web", Instance.onPort(80));
        AtomicBoolean isFirst = new AtomicBoolean(true);
        registration.update(instance -> {
            if (isFirst.getAndSet(false)) {
                registration.update(inner -> inner.withZone("east"));
            }
            return instance.withWeight(7);
        });
        Instance published = client.resolve("web").pick();
        assertEquals(List.of("east", 7, "127.0.0.1-80"), List.of(published.zone(), published.weight(), published.id()));
    }
}
