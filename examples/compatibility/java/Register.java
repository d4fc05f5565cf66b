import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;

/**
 * Registers an instance of a service while this program runs.  Curator registers it again after a lost session.
 *
 * <pre>java Register 127.0.0.1:2181 web 10.0.0.7 8080</pre>
 */
public class Register {
    public static void main(String[] args) throws Exception {
        if (args.length != 4)
            Connection.usage("Register HOSTS SERVICE ADDRESS PORT");
        CuratorFramework client = Connection.open(args[0]);
        ServiceInstance<Void> instance = ServiceInstance.<Void>builder()
            .name(args[1]).address(args[2]).port(Integer.parseInt(args[3])).build();

        // Synod's resolvers, DNS and HTTP catalogs find the instances below /services.
        ServiceDiscovery<Void> discovery = ServiceDiscoveryBuilder.builder(Void.class)
            .client(client).basePath("/services").build();
        discovery.start();
        discovery.registerService(instance);
        System.out.println("registered as " + instance.getId());
        Thread.currentThread().join(); // serve requests here
    }
}
