package synod;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static synod.Clock.MILLISECOND;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import synod.junit.SynodExtension;
import synod.junit.SynodMember;

/** A client whose link to its member is slow. */
@ExtendWith(SynodExtension.class)
@Timeout(120)
class SlowLinkTest {
    private volatile long pause;

    /** Copies bytes on a thread of its own, with a pause after each 8 KiB. */
    private void forward(Socket from, Socket to) {
        Runnable copy = () -> {
            byte[] buffer = new byte[8 << 10];
            try (to) {
                for (int count; (count = from.getInputStream().read(buffer)) > 0; LockSupport.parkNanos(pause)) {
                    to.getOutputStream().write(buffer, 0, count);
                }
            } catch (IOException closed) {
                return;
            }
        };
        new Thread(copy).start();
    }

    @Test
    void aClientThatReceivesALargeStateKeepsItsMember(SynodMember member, SynodClient other) throws IOException {
        other.put("/large", new byte[1_000_000]);
        InetAddress loopback = InetAddress.getByName("127.0.0.1");
        int memberPort = Integer.parseInt(member.endpoint().split(":")[1]);
        Config config = member.config().withSessionTimeout(Duration.ofMinutes(1));
        try (ServerSocket link = new ServerSocket(0, 1, loopback);
                SynodClient client = connect(config, link);
                Socket near = link.accept();
                Socket far = new Socket(loopback, memberPort)) {
            forward(near, far);
            forward(far, near);
            client.session();
            List<StatusChange.Kind> changes = new CopyOnWriteArrayList<>();
            client.onStatusChange(change -> changes.add(change.kind()));
            pause = 50 * MILLISECOND; // one frame takes 6 s
            Watch watch = client.watch("/large", WatchOption.initialState());
            client.put("/behind", new byte[0]);
            assertEquals(1, watch.next().nodes().size());
            assertEquals(List.of(StatusChange.Kind.CONNECTED), changes);
        }
    }

    private static SynodClient connect(Config config, ServerSocket link) {
        return SynodClient.connectInBackground(config.withEndpoints("127.0.0.1:" + link.getLocalPort()));
    }
}
