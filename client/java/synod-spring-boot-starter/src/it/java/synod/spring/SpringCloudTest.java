package synod.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.spring.StarterTest.AS_SHOP;
import static synod.spring.StarterTest.get;
import static synod.spring.StarterTest.start;
import static synod.spring.StarterTest.until;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.EnableDiscoveryClient;
import org.springframework.cloud.client.discovery.event.HeartbeatEvent;
import org.springframework.cloud.client.discovery.event.HeartbeatMonitor;
import org.springframework.cloud.client.discovery.event.InstancePreRegisteredEvent;
import org.springframework.cloud.client.discovery.event.InstanceRegisteredEvent;
import org.springframework.cloud.client.loadbalancer.LoadBalancerClient;
import org.springframework.cloud.client.serviceregistry.Registration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.web.client.RestClient;
import synod.Health;
import synod.Instance;
import synod.Resolver;
import synod.SynodClient;
import synod.spring.StarterTest.Worker;

/** Spring Cloud's switches, beans and events, and Actuator's readiness. Needs the same ensemble as StarterTest. */
class SpringCloudTest {
    @EnableAutoConfiguration
    @EnableDiscoveryClient(autoRegister = false)
    static class Unregistered {}

    @EnableAutoConfiguration
    static class WithAnotherRegistry {
        @Bean
        Registration otherRegistration() {
            return (Registration) Proxy.newProxyInstance(
                    getClass().getClassLoader(),
                    new Class<?>[] {Registration.class},
                    (proxy, method, arguments) -> method.invoke(this, arguments));
        }
    }

    static class Announced extends StarterTest.Web {
        final CompletableFuture<URI> uri = new CompletableFuture<>();

        @Autowired
        Registration own;

        @EventListener
        void addMetadata(InstancePreRegisteredEvent event) {
            event.getRegistration().getMetadata().put("build", "17");
        }

        @EventListener(InstanceRegisteredEvent.class)
        void noteUri() {
            uri.complete(own.getUri());
        }
    }

    /** Like Gateway, it has a route for each service with an instance. */
    @EnableAutoConfiguration
    static class Router {
        private final HeartbeatMonitor monitor = new HeartbeatMonitor();
        volatile List<String> routes;

        @Autowired
        DiscoveryClient discovery;

        @EventListener
        void refresh(HeartbeatEvent event) {
            if (monitor.update(event.getValue())) {
                routes = discovery.getServices().stream()
                        .filter(service -> !discovery.getInstances(service).isEmpty())
                        .toList();
            }
        }
    }

    private static void assertDoesNotRegister(Class<?> application, String property) {
        try (ConfigurableApplicationContext context = start(application, property)) {
            assertFalse(context.containsBean("synodRegistrar"), property);
            assertEquals(Map.of(), context.getBeansOfType(Registration.class), property);
        }
    }

    @Test
    void switchesTurnRegistrationOff() {
        assertDoesNotRegister(Worker.class, "spring.cloud.service-registry.auto-registration.enabled=false");
        assertDoesNotRegister(Worker.class, "spring.cloud.service-registry.enabled=false");
        assertDoesNotRegister(Worker.class, "spring.cloud.discovery.enabled=false");
        assertDoesNotRegister(Unregistered.class, AS_SHOP);
    }

    @Test
    void anotherRegistryKeepsItsBeanAndSwitchesRemoveTheDiscoveryClients() {
        try (ConfigurableApplicationContext context = start(
                WithAnotherRegistry.class,
                "spring.cloud.discovery.blocking.enabled=false",
                "spring.cloud.discovery.reactive.enabled=false")) {
            assertSame(context.getBean("otherRegistration"), context.getBean(Registration.class));
            assertNotNull(context.getBean(Registrar.class));
            assertFalse(context.containsBean("synodDiscoveryClient"));
            assertFalse(context.containsBean("synodReactiveDiscoveryClient"));
        }
    }

    @Test
    void registrationIsAnnouncedAndFollowsTheReadinessGroup(@TempDir Path directory) throws IOException {
        Path disk = Files.createDirectory(directory.resolve("disk"));
        try (SynodClient admin = SynodClient.connect();
                Resolver shop = admin.resolve("shop");
                ConfigurableApplicationContext context = start(
                        Announced.class,
                        AS_SHOP,
                        "spring.cloud.service-registry.auto-registration.fail-fast=true",
                        "management.server.port=0",
                        "management.endpoint.health.probes.enabled=true",
                        "management.endpoint.health.group.readiness.include=readinessState,diskSpace",
                        "management.health.diskspace.threshold=1B",
                        "management.health.diskspace.path=" + disk)) {
            Announced application = context.getBean(Announced.class);
            URI uri = application.uri.orTimeout(2, TimeUnit.MINUTES).join();
            until(() -> !shop.instances().isEmpty());
            Instance instance = shop.instances().get(0);
            assertEquals(URI.create("http://" + instance.hostPort()), uri);
            assertEquals(instance.id(), application.own.getInstanceId());
            String port = context.getEnvironment().getProperty("local.management.port");
            assertEquals(Map.of("build", "17", "management.port", port), instance.metadata());

            // This user may not list the services.
            RestClient actuator = RestClient.create("http://127.0.0.1:" + port);
            until(() -> !get(actuator, "/actuator/health").contains("not initialized"));
            String health = get(actuator, "/actuator/health");
            assertTrue(health.contains("discoveryComposite") && !health.contains("DOWN"), health);

            Files.delete(disk);
            until(() -> shop.instances().isEmpty());
            String record =
                    new String(admin.get("/services/shop/" + instance.id()).data());
            assertTrue(record.contains("the check function failed"), record);
            Files.createDirectory(disk);
            until(() -> !shop.instances().isEmpty());
        }
    }

    /** Reads the bean before there is a server or a registration. */
    @EnableAutoConfiguration
    static class Named {
        final String id;
        final URI uri;

        Named(Registration own) {
            id = own.getInstanceId();
            uri = own.getUri();
        }
    }

    @Test
    void registrationHasAnIdAndAUriWhileBeansAreCreated() {
        try (ConfigurableApplicationContext context =
                start(Named.class, "server.address=127.0.0.1", "server.port=8123")) {
            assertEquals("127.0.0.1-8123", context.getBean(Named.class).id);
            assertEquals(URI.create("http://127.0.0.1:8123"), context.getBean(Named.class).uri);
            assertNull(context.getBean(Registrar.class).registration(), "nothing listens on that port");
        }
        try (ConfigurableApplicationContext context =
                start(Named.class, "server.address=0.0.0.0", "server.port=8123")) {
            String id = context.getBean(Named.class).id;
            assertTrue(id.matches(".+-8123") && !id.startsWith("0.0.0.0"), id);
        }
    }

    @Test
    void zonePreferenceUsesTheZoneOfTheRegistration() {
        try (SynodClient admin = SynodClient.connect()) {
            admin.register("zoned", Instance.onPort(1).withZone("east"));
            admin.register("zoned", Instance.onPort(2).withZone("west"));
            try (ConfigurableApplicationContext context = start(
                    Worker.class,
                    "synod.registration.zone=east",
                    "spring.cloud.loadbalancer.configurations=zone-preference")) {
                for (int i = 0; i < 4; i++) {
                    assertEquals(
                            1,
                            context.getBean(LoadBalancerClient.class)
                                    .choose("zoned")
                                    .getPort());
                }
            }
        }
    }

    @Test
    void heartbeatsAnnounceANewServiceAndItsFirstAndLastUsableInstance() {
        try (SynodClient admin = SynodClient.connect();
                ConfigurableApplicationContext context = start(Router.class, "synod.registration.enabled=false")) {
            Router router = context.getBean(Router.class);
            until(() -> router.routes != null && router.routes.contains("billing"));
            assertFalse(router.discovery.getServices().contains("@nodes"));
            try (synod.Registration late = admin.register("late", Instance.onPort(1))) {
                until(() -> router.routes.contains("late"));
                late.update(instance -> instance.withHealth(Health.CRITICAL));
                until(() -> !router.routes.contains("late"));
                late.update(instance -> instance.withHealth(Health.PASSING));
                until(() -> router.routes.contains("late"));
            }
        }
    }
}
