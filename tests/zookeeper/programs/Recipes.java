import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.curator.x.discovery.ServiceProvider;
import org.apache.curator.x.discovery.details.JsonInstanceSerializer;

/** Runs Curator's recipes in three sessions.  Usage: Recipes HOSTS.  Answers each line of input with one line. */
public class Recipes {
    static final List<CuratorFramework> clients = new ArrayList<>();
    static final List<LeaderLatch> latches = new ArrayList<>();
    static final List<Thread> workers = new ArrayList<>();
    static final AtomicInteger holders = new AtomicInteger(), sections = new AtomicInteger();
    static volatile boolean isStopping;
    static CuratorCache cache;
    static ServiceDiscovery<String> discovery;
    static ServiceProvider<String> provider;

    /** Increments a counter without a version check: only the lock keeps updates from being lost. */
    static void incrementOnce(CuratorFramework client) throws Exception {
        if (holders.incrementAndGet() != 1)
            throw new AssertionError("two clients hold the lock");
        int value = Integer.parseInt(new String(client.getData().forPath("/data/counter")));
        if (value != sections.get())
            throw new AssertionError("the holder read " + value + " after " + sections + " increments");
        client.setData().forPath("/data/counter", Integer.toString(value + 1).getBytes());
        Thread.sleep(20);
        sections.incrementAndGet();
        holders.decrementAndGet();
    }

    static void work(CuratorFramework client) {
        InterProcessMutex lock = new InterProcessMutex(client, "/lock");
        try {
            while (!isStopping) {
                lock.acquire();
                incrementOnce(client);
                lock.release();
            }
        } catch (Exception | AssertionError error) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    static void start(String hosts) throws Exception {
        for (int i = 0; i < 3; i++) {
            clients.add(CuratorFrameworkFactory.newClient(hosts, 40000, 40000, new RetryForever(100)));
            clients.get(i).start();
        }
        clients.get(0).create().orSetData().creatingParentsIfNeeded().forPath("/data/counter", "0".getBytes());
        cache = CuratorCache.build(clients.get(1), "/data");
        cache.start();
        // The default serializer leaves out the field "enabled".
        discovery = ServiceDiscoveryBuilder.builder(String.class).client(clients.get(2)).basePath("/services")
            .serializer(new JsonInstanceSerializer<>(String.class, false)).build();
        discovery.start();
        for (CuratorFramework client : clients) {
            LeaderLatch latch = new LeaderLatch(client, "/leader");
            latch.start();
            latches.add(latch);
            workers.add(new Thread(() -> work(client)));
        }
        workers.forEach(Thread::start);
    }

    /** WORDS are the command, the service, "port" or "sslPort", its number, and whether it is enabled. */
    static String register(String[] words) throws Exception {
        var builder = ServiceInstance.<String>builder().name(words[1]).address("10.0.0.7").payload("blue");
        int port = Integer.parseInt(words[3]);
        var instance = (words[2].equals("port") ? builder.port(port) : builder.sslPort(port))
            .enabled(Boolean.parseBoolean(words[4])).build();
        discovery.registerService(instance);
        return instance.getId();
    }

    static Object execute(String[] words) throws Exception {
        switch (words[0]) {
        case "sections":
            return sections.get();
        case "stop":
            isStopping = true;
            for (Thread worker : workers)
                worker.join();
            return sections.get();
        case "cached":
            return cache.get("/data/counter").map(node -> new String(node.getData())).orElse("");
        case "leaders":
            return latches.stream().filter(LeaderLatch::hasLeadership).count();
        case "resign":
            for (LeaderLatch latch : List.copyOf(latches))
                if (latch.hasLeadership() && latches.remove(latch)) {
                    latch.close();
                    return "resigned";
                }
            return "";
        case "register":
            return register(words);
        case "provide":
            if (provider == null) {
                provider = discovery.serviceProviderBuilder().serviceName(words[1]).build();
                provider.start();
            }
            return provider.getAllInstances().stream().map(instance -> String.valueOf(instance.getPort()))
                .sorted().collect(Collectors.joining(" "));
        case "query":
            return discovery.queryForInstances(words[1]).stream()
                .map(instance -> instance.getId() + "@" + instance.getAddress() + ":" + instance.getPort())
                .sorted().collect(Collectors.joining(" "));
        default:
            throw new IllegalArgumentException(words[0]);
        }
    }

    public static void main(String[] arguments) {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        try {
            start(arguments[0]);
            for (String line = input.readLine(); line != null; line = input.readLine())
                System.out.println(execute(line.split(" ")));
        } catch (Exception error) {
            error.printStackTrace();
        }
        Runtime.getRuntime().halt(1);
    }
}
