package synod.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ZERO;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import synod.SynodClient;
import synod.junit.SynodExtension;
import synod.junit.SynodMember;

/** Sets ShedLock's clock. Each lock lasts at least one minute and at most ten. */
@ExtendWith(SynodExtension.class)
class LockProviderTest {
    private SynodClient client;
    private LockProvider first;
    private LockProvider second;

    @BeforeEach
    void connect(SynodMember member) {
        client = member.client();
        first = new SynodLockProvider(client, "/jobs");
        second = new SynodLockProvider(member.client(), "/jobs/");
        at(0);
    }

    @AfterEach
    void resetClock() {
        ClockProvider.setClock(Clock.systemUTC());
    }

    private static void setClock(LongSupplier seconds) {
        ClockProvider.setClock(new Clock() {
            @Override
            public Instant instant() {
                return Instant.ofEpochSecond(seconds.getAsLong());
            }

            @Override
            public ZoneId getZone() {
                return ZoneOffset.UTC;
            }

            @Override
            public Clock withZone(ZoneId zone) {
                return this;
            }
        });
    }

    private static void at(long seconds) {
        setClock(() -> seconds);
    }

    private static LockConfiguration job(String name) {
        return new LockConfiguration(ClockProvider.now(), name, ofMinutes(10), ofMinutes(1));
    }

    private static Optional<SimpleLock> lockAt(long seconds, LockProvider provider) {
        at(seconds);
        return provider.lock(job("report"));
    }

    @Test
    void shortRunKeepsTheLockForTheLeastTimeAndLongRunUntilItsEnd() {
        lockAt(0, first).orElseThrow().unlock();
        assertFalse(lockAt(59, first).isPresent());
        assertFalse(lockAt(59, second).isPresent());
        SimpleLock lock = lockAt(60, second).orElseThrow();
        assertFalse(lockAt(200, first).isPresent());
        lock.unlock();
        assertTrue(lockAt(200, first).isPresent());
    }

    @Test
    void lockOutlastsItsClientAndTheMemberUntilTheMostTime(SynodMember member) {
        lockAt(0, first).orElseThrow();
        client.close();
        member.restart();
        assertFalse(lockAt(599, second).isPresent());
        assertTrue(lockAt(600, second).isPresent());
    }

    @Test
    void expiredHolderCannotReleaseTheLockOfItsSuccessor() {
        SimpleLock expired = lockAt(0, first).orElseThrow();
        lockAt(600, first).orElseThrow();
        expired.unlock();
        assertFalse(lockAt(1199, second).isPresent());
    }

    @Test
    void onlyALockThatIsHeldCanBeExtended() {
        SimpleLock lock = lockAt(0, first).orElseThrow();
        at(500);
        lock = lock.extend(ofMinutes(10), ZERO).orElseThrow();
        assertFalse(lockAt(1099, second).isPresent());
        at(1100);
        assertFalse(lock.extend(ofMinutes(10), ZERO).isPresent());

        lock = lockAt(1100, second).orElseThrow();
        client.delete("/jobs/report");
        assertFalse(lock.extend(ofMinutes(10), ZERO).isPresent());
    }

    @Test
    void oneOfManySimultaneousAttemptsSucceeds() {
        for (long time : List.of(0, 600)) { // without and with the node
            List<CompletableFuture<Optional<SimpleLock>>> attempts = Stream.of(first, second, first, second, first)
                    .map(provider -> CompletableFuture.supplyAsync(
                            () -> lockAt(time, provider), task -> new Thread(task).start()))
                    .toList();
            assertEquals(
                    1,
                    attempts.stream()
                            .filter(attempt -> attempt.join().isPresent())
                            .count());
        }
    }

    @Test
    void delayedAttemptDoesNotRepeatARun() {
        LockConfiguration sameRun = job("report");
        lockAt(0, first).orElseThrow().unlock();
        AtomicInteger readings = new AtomicInteger();
        setClock(() -> readings.getAndIncrement() == 0 ? 0 : 90);
        assertFalse(second.lock(sameRun).isPresent());
    }

    @Test
    void slowWriteDoesNotShortenTheLock() {
        LockConfiguration job = job("report");
        setClock(() -> client.list("/").children().stream()
                        .anyMatch(node -> node.name().equals("jobs"))
                ? 20
                : 0);
        first.lock(job).orElseThrow();
        assertFalse(lockAt(619, second).isPresent());
        assertTrue(lockAt(620, second).isPresent());
    }

    @Test
    void failedAttemptDoesNotBlockTheNext() {
        AtomicInteger seconds = new AtomicInteger();
        setClock(() -> seconds.addAndGet(2));
        assertThrows(LockException.class, () -> first.lock(job("report")));
        assertTrue(lockAt(60, first).isPresent());
    }

    @Test
    void outageFailsAnAttemptAndALostReleaseStillCounts(SynodMember member) {
        Duration timeout = ofSeconds(3);
        try (SynodClient impatient =
                SynodClient.connectInBackground(member.config().withRequestTimeout(timeout))) {
            LockProvider provider = new SynodLockProvider(impatient, "/jobs");
            SimpleLock lock = lockAt(0, provider).orElseThrow();
            member.kill();
            assertThrows(LockException.class, lock::unlock);
            assertThrows(LockException.class, () -> lockAt(60, provider));
            member.restart();
            StarterTest.until(() -> impatient.status().problem().isEmpty());
            assertFalse(lockAt(59, provider).isPresent());
            assertTrue(lockAt(60, provider).isPresent());
        }
    }

    @Test
    void interruptedJobReleasesItsLock() {
        SimpleLock lock = lockAt(0, first).orElseThrow();
        Thread.currentThread().interrupt();
        lock.unlock();
        assertTrue(Thread.interrupted());
        assertTrue(lockAt(60, second).isPresent());
    }

    @Test
    void namesAreIndependentAndOtherNodesAreNotOverwritten() {
        for (String name : List.of("a", "a/b", "a%2Fb", "a b", "a+b", "../a", "größe")) {
            assertTrue(first.lock(job(name)).isPresent(), name);
        }
        client.put("/jobs/report", "a setting".getBytes(UTF_8));
        String message =
                assertThrows(LockException.class, () -> lockAt(0, first)).getMessage();
        assertTrue(message.contains("/jobs/report is not a lock"), message);
    }
}
