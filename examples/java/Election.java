import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;

/**
 * Campaigns for leadership.  Start several, and stop the leader: the next one takes over.
 *
 * <pre>java Election 127.0.0.1:2181 /elections/scheduler NAME</pre>
 */
public class Election {
    public static void main(String[] args) throws Exception {
        if (args.length != 3)
            Connection.usage("Election HOSTS PATH NAME");
        String name = args[2];
        LeaderLatch latch = new LeaderLatch(Connection.open(args[0]), args[1], name);

        latch.addListener(new LeaderLatchListener() {
            @Override
            public void isLeader() {
                System.out.println(name + " leads"); // start the leader's work here
            }

            /** Also called when the connection is lost, because the session may expire unnoticed. */
            @Override
            public void notLeader() {
                System.out.println(name + " no longer leads"); // and stop it here
            }
        });
        latch.start();
        Thread.currentThread().join();
    }
}
