import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;

/**
 * Campaigns for leadership.  Start several, and stop the leader: the next one takes over.
 * The leader's work is a fenced write of its name to the node PATH-state, once a second.
 *
 * <pre>java Election 127.0.0.1:2181 /elections/scheduler NAME</pre>
 */
public class Election {
    /** Returns when a write was fenced off. */
    static void campaign(CuratorFramework client, String path, String name) throws Exception {
        LeaderLatch latch = new LeaderLatch(client, path, name);
        latch.addListener(new LeaderLatchListener() {
            @Override
            public void isLeader() {
                System.out.println(name + " leads");
            }

            /** Also called when the connection is lost, because the session may expire unnoticed. */
            @Override
            public void notLeader() {
                System.out.println(name + " no longer leads");
            }
        });
        latch.start();
        latch.await();
        // Not getOurPath(): after a lost session, that is a new node which has not won.
        while (Connection.writeFenced(client, latch.getLastPathIsLeader(), path + "-state", name)) {
            Thread.sleep(1000);
            latch.await();
        }
        latch.close(LeaderLatch.CloseMode.NOTIFY_LEADER);
    }

    public static void main(String[] args) throws Exception {
        if (args.length != 3)
            Connection.usage("Election HOSTS PATH NAME");
        CuratorFramework client = Connection.open(args[0]);
        client.createContainers(args[1]); // throws without permission, which the latch would not report
        for (;;)
            campaign(client, args[1], args[2]);
    }
}
