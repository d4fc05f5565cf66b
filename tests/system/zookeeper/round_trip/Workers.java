import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.state.SessionConnectionStateErrorPolicy;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;

/**
 * One worker for each address in the arguments.  The leader among them appends to /app/log, and stays the leader while it is
 * disconnected, until Curator, with its default times, reports its session as lost.
 * The lines "leads", "resigns" and "wrote PATH" appear in their true order.
 */
public class Workers {
    static void work(String address) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.builder()
            .connectString(address)
            .connectionStateErrorPolicy(new SessionConnectionStateErrorPolicy())
            .retryPolicy(new RetryOneTime(100))
            .build();
        LeaderLatch latch = new LeaderLatch(client, "/app/leader");
        latch.addListener(new LeaderLatchListener() {
            @Override
            public void isLeader() {
                System.out.println("leads " + address);
            }

            @Override
            public void notLeader() {
                System.out.println("resigns " + address);
            }
        });
        client.start();
        latch.start();
        for (;; Thread.sleep(200)) {
            try {
                if (latch.hasLeadership())
                    System.out.println("wrote "
                        + client.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath("/app/log/n-"));
            } catch (KeeperException unacknowledged) {
                System.err.println(unacknowledged);
            }
        }
    }

    public static void main(String[] addresses) {
        for (String address : addresses)
            new Thread(() -> {
                try {
                    work(address);
                } catch (Exception error) {
                    error.printStackTrace();
                    System.exit(1);
                }
            }).start();
    }
}
