import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;

/**
 * Runs a command while holding a lock, and exits with its status.
 *
 * <pre>java Lock 127.0.0.1:2181 /locks/report COMMAND...</pre>
 */
public class Lock {
    public static void main(String[] args) throws Exception {
        if (args.length < 3)
            Connection.usage("Lock HOSTS PATH COMMAND...");
        CuratorFramework client = Connection.open(args[0]);
        CompletableFuture<Void> lost = new CompletableFuture<>();
        client.getConnectionStateListenable().addListener((source, state) -> {
            if (state == ConnectionState.LOST)
                lost.complete(null);
        });

        new InterProcessMutex(client, args[1]).acquire();
        if (!lost.isDone()) {
            Process command = new ProcessBuilder(Arrays.copyOfRange(args, 2, args.length)).inheritIO().start();
            Connection.beforeClose = () -> command.destroyForcibly().onExit().join();
            CompletableFuture.anyOf(command.onExit(), lost).join();
            if (!lost.isDone())
                System.exit(command.exitValue()); // closing the session releases the lock
        }
        System.err.println("the session is lost, and the lock with it");
        System.exit(1);
    }
}
