package synod.spring;

import static java.util.Objects.requireNonNullElse;
import static java.util.Objects.requireNonNullElseGet;
import static org.springframework.util.StringUtils.hasText;

import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.serviceregistry.AutoServiceRegistration;
import org.springframework.cloud.client.serviceregistry.Registration;
import org.springframework.core.env.Environment;
import synod.Instance;

/** Describes the application's instance, also as Spring Cloud's Registration bean, which satisfies its fail-fast. */
final class OwnInstance implements Registration, AutoServiceRegistration {
    private final SynodProperties.Registration properties;
    private final Environment environment;
    private final Map<String, String> metadata;
    private volatile synod.Registration latest;

    OwnInstance(SynodProperties.Registration properties, Environment environment) {
        this.properties = properties;
        this.environment = environment;
        metadata = new ConcurrentHashMap<>(properties.metadata());
    }

    /** Returns what to register. The client fills in a missing address and ID. */
    Instance describe() {
        String managementPort = environment.getProperty("local.management.port");
        if (managementPort != null && !managementPort.equals(environment.getProperty("local.server.port"))) {
            metadata.putIfAbsent("management.port", managementPort);
        }
        return Instance.onPort(getPort())
                .withId(requireNonNullElse(properties.id(), ""))
                .withAddress(requireNonNullElse(properties.address(), environment.getProperty("server.address", "")))
                .withWeight(properties.weight())
                .withZone(requireNonNullElse(properties.zone(), ""))
                .withTags(properties.tags().toArray(String[]::new))
                .withMetadata(metadata);
    }

    /** Takes the address and the ID from this registration from now on. */
    void follow(synod.Registration registration) {
        latest = registration;
    }

    /** The host's name stands in for a default address until the client has found that. */
    private ServiceInstance current() {
        Instance instance = latest == null ? describe() : latest.instance();
        instance = instance.withPort(Math.max(instance.port(), 0));
        boolean hasAddress = !instance.withId("").withDefaultId().id().isEmpty();
        return Discovery.convert(
                getServiceId(), (hasAddress ? instance : instance.withAddress(hostName())).withDefaultId());
    }

    private static String hostName() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            return requireNonNullElse(System.getenv("HOSTNAME"), "localhost");
        }
    }

    /** Reports whether there is a port to register. Unlike getPort, it does not count a server that has not started. */
    boolean hasPort() {
        return requireNonNullElse(properties.port(), environment.getProperty("local.server.port", int.class, -1)) >= 0;
    }

    @Override
    public String getServiceId() {
        return hasText(properties.service())
                ? properties.service()
                : SynodAutoConfiguration.applicationName(environment, "synod.registration.service");
    }

    @Override
    public String getInstanceId() {
        return current().getInstanceId();
    }

    @Override
    public String getHost() {
        return current().getHost();
    }

    /** Returns -1 while it is unknown. */
    @Override
    public int getPort() {
        return requireNonNullElseGet(properties.port(), () -> {
            int configured = environment.getProperty("server.port", int.class, 0);
            return environment.getProperty("local.server.port", int.class, configured > 0 ? configured : -1);
        });
    }

    @Override
    public boolean isSecure() {
        return current().isSecure();
    }

    @Override
    public URI getUri() {
        return current().getUri();
    }

    /** The application may change it until InstancePreRegisteredEvent has been handled. */
    @Override
    public Map<String, String> getMetadata() {
        return metadata;
    }
}
