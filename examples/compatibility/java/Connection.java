import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.KeeperException;

/** What the examples share: a session that is closed when the program ends, and fenced writes. */
class Connection {
    static final int CONNECT_TIMEOUT_S = 20;

    /** Runs at exit, while the session still exists. */
    static volatile Runnable beforeClose = () -> { };

    /** HOSTS lists the ZooKeeper ports of all members: "10.0.0.1:2181,10.0.0.2:2181,10.0.0.3:2181". */
    static CuratorFramework open(String hosts) throws InterruptedException {
        CuratorFramework client = CuratorFrameworkFactory.builder()
            .connectString(hosts)
            .sessionTimeoutMs(30_000)
            // A silent member is noticed after two thirds of the timeout; give up before the session can expire.
            .simulatedSessionExpirationPercent(30)
            .retryPolicy(new RetryForever(500))
            .build();
        // Closing deletes the session's nodes at once.  After a crash they stay until the timeout.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            beforeClose.run();
            client.close();
        }));
        client.getConnectionStateListenable().addListener((source, state) ->
            System.err.println("connection: " + state));
        client.start();
        if (!client.blockUntilConnected(CONNECT_TIMEOUT_S, TimeUnit.SECONDS))
            fail("cannot connect to " + hosts + ": check the addresses, the TLS settings and the members' logs");
        return client;
    }

    /**
     * Writes VALUE to PATH only while CONTENDER, the node that won a lock or an election, exists.  Returns false if it
     * is gone.  A holder can lose its session without noticing, and Curator would repeat a plain write in a new one.
     */
    static boolean writeFenced(CuratorFramework client, String contender, String path, String value) throws Exception {
        try {
            if (client.checkExists().forPath(path) == null)
                client.create().forPath(path, new byte[0]);
        } catch (KeeperException.NodeExistsException ignored) {
            // An earlier try or another client has created it.
        }
        try {
            client.transaction().forOperations(
                client.transactionOp().check().forPath(contender),
                client.transactionOp().setData().forPath(path, value.getBytes(StandardCharsets.UTF_8)));
            return true;
        } catch (KeeperException.NoNodeException gone) {
            return false;
        }
    }

    static void fail(String message) {
        System.err.println(message);
        System.exit(1);
    }

    static void usage(String arguments) {
        System.err.println("usage: java " + arguments);
        System.exit(2);
    }
}
