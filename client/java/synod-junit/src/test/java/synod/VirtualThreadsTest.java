package synod;

import static synod.Support.until;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import synod.junit.SynodExtension;
import synod.junit.SynodMember;

/** tests/system/java/unit.sh runs it with two carriers. */
@ExtendWith(SynodExtension.class)
@Timeout(120)
class VirtualThreadsTest {
    private static List<CompletableFuture<Void>> start(int count, Runnable job) {
        return Stream.generate(() -> CompletableFuture.runAsync(job, OnVirtualThread.EXECUTOR))
                .limit(count)
                .toList();
    }

    @Test
    void pinnedCallersDoNotDeadlock(SynodClient client) {
        AtomicInteger count = new AtomicInteger();
        start(50, () -> {
                    String path = "/locks/" + count.incrementAndGet();
                    for (int round = 0; round < 20; round++) {
                        client.withLock(path, lock -> {
                            lock.whenLost().thenRun(() -> {});
                            synchronized (lock) {
                                client.status();
                            }
                            return client.put("/node", null, lock.guard());
                        });
                    }
                })
                .forEach(CompletableFuture::join);
    }

    @Test
    void keepalivesNeedNoCarrier(SynodMember member) {
        try (SynodClient client = SynodClient.connect(member.config().withSessionTimeout(Duration.ofSeconds(5)))) {
            Lock lock = client.lock("/lock");
            long firstDeadline = lock.contender.owner.deadline;
            List<CompletableFuture<Void>> jobs = client.core.read(() -> {
                AtomicInteger callers = new AtomicInteger();
                List<CompletableFuture<Void>> started = start(20, () -> {
                    callers.incrementAndGet();
                    client.status();
                    while (Clock.now() < firstDeadline) {
                        Thread.onSpinWait();
                    }
                });
                until(() -> callers.get() == 20); // so that most of them wait for the client's lock
                return started;
            });
            jobs.forEach(CompletableFuture::join);
            lock.check();
        }
    }
}
