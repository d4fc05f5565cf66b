import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.x.discovery.ServiceCache;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.details.ServiceCacheListener;

/**
 * Prints the instances of a service whenever they change.  Curator does not see the health of native instances.
 *
 * <pre>java Discover 127.0.0.1:2181 web</pre>
 */
public class Discover {
    static synchronized void print(ServiceCache<Void> cache) {
        System.out.println("instances: " + cache.getInstances().stream()
            .map(instance -> instance.getAddress() + ":" + instance.getPort())
            .sorted().collect(Collectors.joining(" ")));
    }

    public static void main(String[] args) throws Exception {
        if (args.length != 2)
            Connection.usage("Discover HOSTS SERVICE");
        ServiceDiscovery<Void> discovery = ServiceDiscoveryBuilder.builder(Void.class)
            .client(Connection.open(args[0])).basePath("/services").build();
        discovery.start();

        // The cache is a local copy: reading it sends no request, and works while the ensemble is unavailable.
        ServiceCache<Void> cache = discovery.serviceCacheBuilder().name(args[1]).build();
        cache.addListener(new ServiceCacheListener() {
            @Override
            public void cacheChanged() {
                print(cache);
            }

            @Override
            public void stateChanged(CuratorFramework client, ConnectionState state) {
                System.err.println("connection: " + state);
            }
        });
        cache.start();
        print(cache);
        Thread.currentThread().join();
    }
}
