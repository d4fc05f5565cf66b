import static org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/** Calls of ZooKeeper's Java client.  Usage: Client HOSTS ROOT.  Exits with 75 if it is disconnected. */
public class Client {
    static final int CONNECTION_LOST = 75;
    static final byte[] EMPTY = new byte[0];
    static ZooKeeper client;
    static String root;

    static void expect(Object actual, Object expected) {
        if (!Objects.equals(actual, expected))
            throw new AssertionError(actual + " is not " + expected);
    }

    static String create(String name, CreateMode mode) throws Exception {
        return client.create(root + name, EMPTY, OPEN_ACL_UNSAFE, mode);
    }

    static void persistentWatches() throws Exception {
        BlockingQueue<String> events = new LinkedBlockingQueue<>();
        Watcher watcher = event -> events.add(event.getType() + " " + event.getPath());
        client.addWatch(root, watcher, AddWatchMode.PERSISTENT_RECURSIVE);
        client.multi(List.of(Op.create(root + "/a", EMPTY, OPEN_ACL_UNSAFE, CreateMode.PERSISTENT),
                             Op.create(root + "/a/b", EMPTY, OPEN_ACL_UNSAFE, CreateMode.PERSISTENT),
                             Op.setData(root + "/a", EMPTY, 0), Op.delete(root + "/a/b", 0)));
        client.removeAllWatches(root, Watcher.WatcherType.Any, false);
        for (String event : List.of("NodeCreated %s/a", "NodeCreated %s/a/b", "NodeDataChanged %s/a",
                                    "NodeDeleted %s/a/b", "PersistentWatchRemoved %s"))
            expect(events.take(), String.format(event, root));
    }

    static void multiRead() throws Exception {
        List<OpResult> results = client.multi(List.of(Op.getChildren(root), Op.getData(root + "/missing")));
        expect(((OpResult.GetChildrenResult) results.get(0)).getChildren(), List.of("a"));
        expect(((OpResult.ErrorResult) results.get(1)).getErr(), KeeperException.Code.NONODE.intValue());
    }

    static void largeMulti() throws Exception {
        List<Op> operations = new ArrayList<>();
        for (int i = 0; i < 10000; i++)
            operations.add(Op.create(root + "/a/", EMPTY, OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL));
        expect(((OpResult.CreateResult) client.multi(operations).get(9999)).getPath(), root + "/a/0000010000");
        expect(client.getChildren(root + "/a", false).size(), 10000);
        expect(client.getAllChildrenNumber(root), 10001);
    }

    static void awaitDeletion(String path) throws Exception {
        CountDownLatch deleted = new CountDownLatch(1);
        if (client.exists(path, event -> deleted.countDown()) != null)
            deleted.await();
    }

    static void lifetimes() throws Exception {
        expect(List.of(create("/mine", CreateMode.EPHEMERAL)), client.getEphemerals(root));
        String container = create("/box", CreateMode.CONTAINER);
        client.delete(create("/box/child", CreateMode.PERSISTENT), -1);
        awaitDeletion(container);
        awaitDeletion(client.create(root + "/ttl", EMPTY, OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_WITH_TTL,
                                    new Stat(), 1));
    }

    public static void main(String[] arguments) throws Exception {
        CountDownLatch connected = new CountDownLatch(1);
        root = arguments[1];
        client = new ZooKeeper(arguments[0], 30000, event -> {
            if (event.getState() == Watcher.Event.KeeperState.Disconnected)
                Runtime.getRuntime().halt(CONNECTION_LOST);
            connected.countDown();
        });
        connected.await();
        try {
            create("", CreateMode.PERSISTENT);
            persistentWatches();
            multiRead();
            largeMulti();
            lifetimes();
        } catch (Exception | AssertionError error) {
            error.printStackTrace();
            System.exit(error instanceof KeeperException.ConnectionLossException ? CONNECTION_LOST : 1);
        }
        System.exit(0);
    }
}
