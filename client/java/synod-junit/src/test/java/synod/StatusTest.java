package synod;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.StatusChange.Kind.CONNECTED;
import static synod.StatusChange.Kind.DISCONNECTED;
import static synod.StatusChange.Kind.SESSION_ENDED;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import synod.junit.SynodExtension;
import synod.junit.SynodMember;

/** What a client reports about its connection and its session. */
@ExtendWith({SynodExtension.class, OnVirtualThread.class})
@Timeout(60)
class StatusTest {
    @Test
    void aBlockedListenerGetsAllChangesInOrderAndDelaysNoOther(SynodMember member, SynodClient client)
            throws InterruptedException {
        CompletableFuture<Void> gate = new CompletableFuture<>();
        BlockingQueue<StatusChange> slow = new LinkedBlockingQueue<>();
        BlockingQueue<StatusChange> quick = new LinkedBlockingQueue<>();
        BlockingQueue<StatusChange> closed = new LinkedBlockingQueue<>();
        client.onStatusChange(change -> {
            gate.join();
            slow.add(change);
        });
        client.onStatusChange(quick::add);
        StatusSubscription subscription = client.onStatusChange(closed::add);
        assertEquals(CONNECTED, closed.take().kind());
        subscription.close();

        assertThrows(IllegalArgumentException.class, () -> member.expireSession(client));
        client.session();
        assertEquals(CONNECTED, quick.take().kind());
        member.kill();
        assertEquals(ErrorCode.NO_QUORUM, quick.take().reason().orElseThrow().code());
        member.restart();
        assertEquals(CONNECTED, quick.take().kind());
        client.put("/attached", null);
        member.expireSession(client);
        while (quick.take().kind() != SESSION_ENDED) {
            continue; // a busy machine can cause further reconnections
        }

        gate.complete(null);
        assertEquals(CONNECTED, slow.take().kind());
        assertEquals(DISCONNECTED, slow.take().kind());
        assertEquals(CONNECTED, slow.take().kind());
        assertTrue(closed.isEmpty());
    }
}
