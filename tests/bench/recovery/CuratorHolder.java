import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;

/** Holds a lock and writes, through Curator: CuratorHolder ENDPOINTS PATH. main.py describes its output. */
public final class CuratorHolder {
    private static final int SESSION_MS = 10_000;
    private static final int PAUSE_MS = 40;

    private CuratorHolder() {}

    private static void keepWriting(CuratorFramework curator, String path) {
        try {
            while (true) {
                curator.setData().forPath(path, "value".getBytes(StandardCharsets.UTF_8));
                System.out.println("wrote");
                Thread.sleep(PAUSE_MS);
            }
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    public static void main(String[] arguments) throws Exception {
        String path = arguments[1];
        CuratorFramework curator = CuratorFrameworkFactory.builder()
                .connectString(arguments[0])
                .sessionTimeoutMs(SESSION_MS)
                .retryPolicy(new RetryForever(PAUSE_MS))
                .build();
        AtomicBoolean isLost = new AtomicBoolean();
        curator.getConnectionStateListenable().addListener((source, state) -> {
            if (state == ConnectionState.LOST) {
                isLost.set(true);
            } else if (state == ConnectionState.SUSPENDED) {
                System.out.println("suspended");
            }
        });
        curator.start();
        curator.create().forPath(path);
        InterProcessMutex mutex = new InterProcessMutex(curator, path + "-lock");
        mutex.acquire();
        new Thread(() -> keepWriting(curator, path)).start();
        System.in.readAllBytes();
        System.out.println(isLost.get() || mutex.getParticipantNodes().isEmpty() ? "lost" : "kept");
        System.exit(0);
    }
}
