import java.util.Scanner;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

/** ZooKeeper's Java client with a JAAS file.  Usage: SaslClient HOSTS.  sasl_clients.py describes the commands. */
public class SaslClient {
    static int run(ZooKeeper client, String verb, String path) throws InterruptedException {
        try {
            if (verb.equals("create")) {
                client.create(path, new byte[0], ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.EPHEMERAL);
            } else {
                client.getData(path, true, null);
            }
            return 0;
        } catch (KeeperException error) {
            return error.code().intValue();
        }
    }

    public static void main(String[] arguments) throws Exception {
        ZooKeeper client = new ZooKeeper(arguments[0], 40000, event -> { });
        for (Scanner input = new Scanner(System.in); input.hasNext();) {
            System.out.println(run(client, input.next(), input.next()));
        }
    }
}
