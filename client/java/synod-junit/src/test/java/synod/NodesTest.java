package synod;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Support.WAIT;
import static synod.Support.bytes;
import static synod.Support.fails;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import synod.junit.SynodExtension;
import synod.junit.SynodMember;

@ExtendWith({SynodExtension.class, OnVirtualThread.class})
@Timeout(60)
class NodesTest {
    @Test
    void nodesAreWrittenAndRead(SynodClient client) {
        Result created = client.create("/a/b", null, WriteOption.parents());
        assertNull(client.get("/a/b").data());
        assertEquals(1, client.set("/a/b", new byte[0]).version());
        Node node = client.get("/a/b", ReadOption.atLeast(created.revision()));
        assertArrayEquals(new byte[0], node.data());
        assertEquals(created.revision(), node.stat().created());
        Result replaced = client.put("/a/b", bytes("x"), Condition.unchanged(node), WriteOption.previous());
        assertEquals(node.stat(), replaced.node().orElseThrow().stat());
        fails(ErrorCode.CONFLICT, () -> client.put("/a/b", null, Condition.unchanged(node)));
        assertEquals(
                1,
                client.get("/a/b", ReadOption.local(), ReadOption.withoutData())
                        .stat()
                        .size());
        assertEquals(
                "/a/n-0000000001",
                client.create("/a/n-", null, WriteOption.sequential()).path());
        fails(ErrorCode.NOT_EMPTY, () -> client.delete("/a"));
        Result deleted = client.delete("/a", WriteOption.recursive());
        assertEquals(3, deleted.deleted());
        assertTrue(fails(ErrorCode.NOT_FOUND, () -> client.get("/a")).revision() >= deleted.revision());
    }

    @Test
    void optionsSetTheLifetime(SynodClient client) {
        client.put("/ephemeral", null, WriteOption.ephemeral());
        assertEquals(client.session().id(), client.get("/ephemeral").stat().owner());
        client.put("/ttl", null, WriteOption.ttl(Duration.ofHours(1)));
        assertEquals(Duration.ofHours(1), client.get("/ttl").stat().ttl());
        client.put("/container", null, WriteOption.container());
        assertEquals(Stat.Kind.CONTAINER, client.get("/container").stat().kind());
    }

    @Test
    void badArgumentsFailWithoutEndingTheConnection(SynodClient client) {
        Connection connection = client.core.read(() -> client.core.connection);
        fails(ErrorCode.BAD_PATH, () -> client.putAsync("/half\ud800", null).join());
        fails(ErrorCode.BAD_PATH, () -> client.get("relative"));
        fails(ErrorCode.BAD_PATH, () -> client.put("/a", null, Condition.exists("relative")));
        fails(ErrorCode.TOO_LARGE, () -> client.put("/a", new byte[3 << 20]));
        fails(ErrorCode.TOO_LARGE, () -> client.put("/a", new byte[(1 << 20) + 1]));
        fails(ErrorCode.BAD_ARGUMENT, () -> client.put("/a", null, WriteOption.ephemeral(), WriteOption.container()));
        fails(ErrorCode.BAD_ARGUMENT, () -> client.put("/a", null, WriteOption.ttl(Duration.ofSeconds(-1))));
        fails(ErrorCode.BAD_ARGUMENT, () -> client.campaign("/a", null, LockOption.shared()));
        fails(ErrorCode.BAD_ARGUMENT, () -> client.register("web", Instance.onPort(0)));
        fails(ErrorCode.NO_LEASE, () -> client.keepLease(-2));
        assertEquals(0, client.put("/a", null).version());
        assertSame(connection, client.core.read(() -> client.core.connection));
    }

    @Test
    void aTransactionRunsOneBranchOrNothing(SynodClient client) {
        Txn txn = Txn.when(Condition.missing("/a"))
                .then(Op.create("/a", bytes("1")))
                .otherwise(Op.check("/a", Condition.hasData("", bytes("1"))), Op.get("/a"));
        assertTrue(client.txn(txn).succeeded());
        Txn.Outcome second = client.txnAsync(txn).join();
        assertFalse(second.succeeded());
        assertArrayEquals(
                bytes("1"), second.results().get(1).node().orElseThrow().data());
        Op duplicate = Op.create("/a", null);
        assertSame(
                duplicate,
                fails(ErrorCode.EXISTS, () -> client.txn(Txn.when().then(Op.put("/b", null), duplicate)))
                        .failedOp()
                        .orElseThrow());
        fails(ErrorCode.NOT_FOUND, () -> client.get("/b"));
    }

    @Test
    void aListingHasAllItsPages(SynodClient client) {
        List<String> names = IntStream.range(10, 22).mapToObj(Integer::toString).toList();
        names.forEach(name -> client.put("/big/" + name, new byte[300_000], WriteOption.parents()));
        assertEquals(
                names, client.list("/big").children().stream().map(Node::name).toList());
        assertTrue(client.list("/").children().stream()
                .anyMatch(node -> node.path().equals("/big")));
    }

    @Test
    void pipelinedWritesKeepTheirOrderThroughARestart(SynodMember member, SynodClient client) {
        List<CompletableFuture<Result>> writes = IntStream.range(0, 3000)
                .mapToObj(i -> client.putAsync("/a", null))
                .toList();
        member.restart();
        IntStream.range(0, writes.size())
                .forEach(i -> assertEquals(i, writes.get(i).join().version()));
    }

    @Test
    void aWatchThatIsNotReadPausesAndLosesNothing(SynodClient client) {
        try (Watch watch = client.watch("/a")) {
            List<Long> written = IntStream.range(0, 24)
                    .mapToObj(i -> client.put("/a", new byte[500_000]).revision())
                    .toList();
            assertEquals(0, client.core.read(() -> client.core.connection.subscriptions.size()));
            List<Long> seen = new ArrayList<>();
            while (seen.size() < written.size()) {
                watch.next(WAIT).changes().forEach(change -> seen.add(change.revision()));
            }
            assertEquals(written, seen);
        }
    }
}
