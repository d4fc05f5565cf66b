import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;

/** What the examples share: a session that is closed when the program ends. */
class Connection {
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
        client.start();
        client.blockUntilConnected();
        return client;
    }

    static void usage(String arguments) {
        System.err.println("usage: java " + arguments);
        System.exit(2);
    }
}
