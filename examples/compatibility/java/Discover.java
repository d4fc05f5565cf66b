import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.cache.ChildData;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheAccessor;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;

/**
 * Prints the healthy instances of a service whenever they change.  It reads the records itself, because Curator's
 * ServiceCache also returns disabled instances, and those whose session has expired.
 *
 * <pre>java Discover 127.0.0.1:2181 web</pre>
 */
public class Discover {
    /** The owner of an instance whose session or lease has expired. */
    static final long SUSPECT = Long.MAX_VALUE;
    static final ObjectMapper JSON = new ObjectMapper();

    static boolean isHealthy(JsonNode record) {
        for (JsonNode check : record.path("checks"))
            if (check.path("status").asText().equals("critical"))
                return false;
        return List.of("passing", "warning").contains(record.path("state").asText("passing"))
            && record.path("enabled").asBoolean(true) // Curator's way to drain, and Spring Cloud's
            && !record.at("/payload/metadata/instance_status").asText().equals("OUT_OF_SERVICE");
    }

    /** Returns "ADDRESS:PORT", or null.  Any client can write a record, so it may be malformed. */
    static String endpointOf(ChildData node) {
        if (node.getData() == null || node.getStat().getEphemeralOwner() == SUSPECT)
            return null;
        try {
            JsonNode record = JSON.readTree(node.getData());
            String address = record.path("address").textValue();
            int port = record.path("port").intValue();
            if (address == null || address.isEmpty() || port < 1 || port > 65535 || !isHealthy(record))
                return null;
            return (address.contains(":") ? "[" + address + "]" : address) + ":" + port;
        } catch (IOException malformed) {
            return null;
        }
    }

    public static void main(String[] args) throws Exception {
        if (args.length != 2)
            Connection.usage("Discover HOSTS SERVICE");
        String path = "/services/" + args[1];
        CuratorFramework client = Connection.open(args[0]);
        client.checkExists().watched().forPath(path); // throws without permission, which the cache would not report

        // The cache is a local copy: reading it sends no request, and works while the ensemble is unavailable.
        CuratorCache cache = CuratorCache.build(client, path);
        CountDownLatch loaded = new CountDownLatch(1);
        cache.listenable().addListener(CuratorCacheListener.builder().forInitialized(loaded::countDown).build());
        cache.start();
        loaded.await();

        // Read it for each request.
        for (List<String> printed = null; ; Thread.sleep(200)) {
            List<String> endpoints = cache.stream().filter(CuratorCacheAccessor.parentPathFilter(path))
                .map(Discover::endpointOf).filter(Objects::nonNull).sorted().collect(Collectors.toList());
            if (!endpoints.equals(printed))
                System.out.println("instances: " + String.join(" ", endpoints));
            printed = endpoints;
        }
    }
}
