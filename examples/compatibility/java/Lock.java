import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;

/**
 * Runs a command while holding a lock, and exits with its status.
 * A fenced write stores the status in the node PATH-state.  The command can fence its own writes with $LOCK_NODE.
 *
 * <pre>java Lock 127.0.0.1:2181 /locks/report COMMAND...</pre>
 */
public class Lock {
    static class Mutex extends InterProcessMutex {
        Mutex(CuratorFramework client, String path) {
            super(client, path);
        }

        /** Waits for the lock, and returns the path of the node that holds it. */
        String acquireNode() throws Exception {
            acquire();
            return getLockPath();
        }
    }

    static void failAsLost() {
        Connection.fail("the lock is lost");
    }

    public static void main(String[] args) throws Exception {
        if (args.length < 3)
            Connection.usage("Lock HOSTS PATH COMMAND...");
        CuratorFramework client = Connection.open(args[0]);
        CompletableFuture<Void> lost = new CompletableFuture<>();
        client.getConnectionStateListenable().addListener((source, state) -> {
            if (state == ConnectionState.LOST)
                lost.complete(null);
        });

        String contender = new Mutex(client, args[1]).acquireNode();
        if (lost.isDone())
            failAsLost();
        ProcessBuilder builder = new ProcessBuilder(Arrays.copyOfRange(args, 2, args.length)).inheritIO();
        builder.environment().put("LOCK_NODE", contender);
        Process command = builder.start();
        Connection.beforeClose = () -> command.destroyForcibly().onExit().join();
        lost.thenRunAsync(Lock::failAsLost);

        int status = command.waitFor();
        if (lost.isDone() || !Connection.writeFenced(client, contender, args[1] + "-state", "status " + status))
            failAsLost();
        System.exit(status); // closing the session releases the lock
    }
}
