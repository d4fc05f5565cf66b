package synod.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.client.loadbalancer.LoadBalancerClient;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;
import org.springframework.web.reactive.function.client.WebClient;
import synod.Config;
import synod.Health;
import synod.Instance;
import synod.Registration;
import synod.SynodClient;
import synod.junit.SynodMember;

/** Needs the secured ensemble of tests/support/spring.sh, in which the user shop may register shop and resolve stock. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class StarterTest {
    static final String AS_SHOP = "synod.credentials=" + Path.of(System.getenv("PKI"), "shop", "credentials");

    private final SynodClient admin = SynodClient.connect();

    @EnableAutoConfiguration
    static class Worker {}

    @EnableAutoConfiguration
    @RestController
    static class Web {
        final CountDownLatch entered = new CountDownLatch(1);
        final CountDownLatch finish = new CountDownLatch(1);
        volatile boolean hasDrained;

        /** Keeps the interrupt that has ended the drain from ending the graceful shutdown too. */
        @EventListener(ContextClosedEvent.class)
        void afterTheDrain() {
            hasDrained |= Thread.interrupted();
        }

        @Bean
        @LoadBalanced
        RestClient.Builder restClients() {
            return RestClient.builder();
        }

        @Bean
        @LoadBalanced
        WebClient.Builder webClients() {
            return WebClient.builder();
        }

        @Bean
        ApplicationRunner isNotRegisteredBeforeItIsReady(Registrar registrar) {
            return arguments -> assertNull(registrar.registration());
        }

        /** Runs on the application's executor. */
        @GetMapping("/quick")
        Callable<String> quick() {
            return () -> "quick";
        }

        @GetMapping("/slow")
        String slow() throws InterruptedException {
            entered.countDown();
            finish.await();
            return "slow";
        }
    }

    @AfterAll
    void disconnect() {
        admin.close();
    }

    static void until(BooleanSupplier condition) {
        long deadline = System.nanoTime() + 120_000_000_000L;
        while (!condition.getAsBoolean()) {
            assertTrue(System.nanoTime() - deadline < 0, "the condition never held");
            LockSupport.parkNanos(20_000_000);
        }
    }

    static ConfigurableApplicationContext start(Class<?> application, String... properties) {
        return new SpringApplicationBuilder(application)
                .web(Web.class.isAssignableFrom(application) ? WebApplicationType.SERVLET : WebApplicationType.NONE)
                .properties("spring.main.banner-mode=off", "logging.level.root=warn", "server.port=0")
                .properties("spring.application.name=shop", "synod.registration.drain-time=0")
                .properties("synod.session-timeout=1m") // also limits the first load of an import
                .properties("management.endpoint.health.show-details=always")
                .run(Stream.of(properties).map(property -> "--" + property).toArray(String[]::new));
    }

    private boolean isRegisteredAs(String state) {
        return admin.list("/services/shop").children().stream()
                .anyMatch(node -> new String(node.data()).contains('"' + state + '"'));
    }

    static String get(RestClient client, String uri) {
        return client.get().uri(uri).exchange((request, response) -> response.bodyTo(String.class));
    }

    private static boolean accepts(int port) {
        try (Socket socket = new Socket("127.0.0.1", port)) {
            return socket.isConnected();
        } catch (IOException e) {
            return false;
        }
    }

    private static String health(ConfigurableApplicationContext context) {
        return context.getBean(HealthReport.class).build((status, details) -> status + " " + details);
    }

    @Test
    void webApplicationIsFoundWhileItIsReadyAndDrainsBeforeItsGracefulShutdown() {
        try (ConfigurableApplicationContext context = start(Web.class, AS_SHOP, "synod.registration.drain-time=1h")) {
            String port = context.getEnvironment().getProperty("local.server.port");
            RestClient direct = RestClient.create("http://127.0.0.1:" + port);
            RestClient balanced =
                    context.getBean("restClients", RestClient.Builder.class).build();
            WebClient reactive =
                    context.getBean("webClients", WebClient.Builder.class).build();
            LoadBalancerClient balancer = context.getBean(LoadBalancerClient.class);
            Web web = context.getBean(Web.class);
            Thread closing = new Thread(context::close);
            try {
                until(() -> balancer.choose("shop") != null);
                assertEquals("quick", get(balanced, "http://shop/quick"));
                assertEquals(
                        "quick",
                        reactive.get()
                                .uri("http://shop/quick")
                                .retrieve()
                                .bodyToMono(String.class)
                                .block());
                String health = get(direct, "/actuator/health/synod");
                assertTrue(health.contains("\"UP\"") && health.contains("\"REGISTERED\""), health);

                AvailabilityChangeEvent.publish(context, ReadinessState.REFUSING_TRAFFIC);
                until(() -> context.getBean(DiscoveryClient.class)
                        .getInstances("shop")
                        .isEmpty());
                assertNull(balancer.choose("shop"), "the balancer has a cache");
                AvailabilityChangeEvent.publish(context, ReadinessState.ACCEPTING_TRAFFIC);
                until(() -> balancer.choose("shop") != null);

                CompletableFuture<String> slow = CompletableFuture.supplyAsync(() -> get(balanced, "http://shop/slow"));
                until(() -> web.entered.getCount() == 0);
                closing.start();
                until(() -> isRegisteredAs("draining"));
                assertEquals("quick", get(direct, "/quick"));

                closing.interrupt(); // ends the drain
                until(() -> admin.list("/services/shop").children().isEmpty() && !accepts(Integer.parseInt(port)));
                web.finish.countDown();
                assertEquals("slow", slow.join());
            } finally {
                web.finish.countDown();
                if (closing.getState() == Thread.State.NEW) {
                    closing.start();
                }
                until(() -> {
                    if (!web.hasDrained) {
                        closing.interrupt();
                    }
                    return !closing.isAlive();
                });
            }
        }
    }

    @Test
    void propertiesDescribeTheInstanceWhichReturnsAfterAStop() {
        try (ConfigurableApplicationContext context = start(
                Worker.class,
                AS_SHOP,
                "spring.main.lazy-initialization=true",
                "spring.application.name=other",
                "synod.registration.service=shop",
                "synod.registration.id=one",
                "synod.registration.address=::1",
                "synod.registration.port=8443",
                "synod.registration.weight=7",
                "synod.registration.zone=east",
                "synod.registration.tags=a,b",
                "synod.registration.metadata.secure=true")) {
            DiscoveryClient discovery = context.getBean(DiscoveryClient.class);
            until(() -> !discovery.getInstances("shop").isEmpty());
            ServiceInstance instance = discovery.getInstances("shop").get(0);
            assertEquals("one", instance.getInstanceId());
            assertEquals(URI.create("https://[::1]:8443"), instance.getUri());
            assertEquals(Map.of("secure", "true", "weight", "7", "zone", "east"), instance.getMetadata());
            assertEquals(
                    List.of("a", "b"), admin.resolve("shop").instances().get(0).tags());

            context.stop();
            until(() -> admin.list("/services/shop").children().isEmpty());
            context.start();
            until(() -> isRegisteredAs("passing"));
            admin.delete("/services/shop/one");
            until(() -> health(context).matches("DOWN .*registration=ENDED, problem=.*"));
        }
    }

    @Test
    void blockingBalancerUsesWeightsAndListedInstancesAndReportsARefusal() {
        try (Registration light = admin.register("stock", Instance.onPort(1).withWeight(1));
                Registration heavy = admin.register("stock", Instance.onPort(2).withWeight(3));
                ConfigurableApplicationContext context = start(
                        Worker.class,
                        AS_SHOP,
                        "spring.cloud.discovery.reactive.enabled=false",
                        "spring.cloud.loadbalancer.configurations=weighted",
                        "spring.cloud.discovery.client.simple.instances.local[0].uri=http://127.0.0.1:3")) {
            assertNull(context.getBean(Registrar.class).registration(), "it has no port");
            LoadBalancerClient balancer = context.getBean(LoadBalancerClient.class);
            assertEquals(
                    List.of(light.instance().port(), 2, 2, 2),
                    Stream.generate(() -> balancer.choose("stock").getPort())
                            .limit(4)
                            .sorted()
                            .toList());
            heavy.update(instance -> instance.withHealth(Health.DRAINING));
            until(() -> Stream.generate(() -> balancer.choose("stock").getPort())
                    .limit(4)
                    .allMatch(port -> port == 1));
            assertEquals(3, balancer.choose("local").getPort());

            DiscoveryClient discovery = context.getBean(DiscoveryClient.class);
            String message = assertThrows(RuntimeException.class, () -> discovery.getInstances("secret"))
                    .getMessage();
            assertTrue(message.contains("secret"), message);
        }
    }

    @Test
    void applicationStartsDuringAnOutageAndKeepsItsInstancesThroughAnother() {
        try (SynodMember member = SynodMember.start()) {
            Config config = member.config();
            member.kill();
            try (ConfigurableApplicationContext context = new SpringApplicationBuilder(Worker.class)
                    .web(WebApplicationType.NONE)
                    .initializers(early -> early.getBeanFactory().registerSingleton("config", config))
                    .properties("spring.main.banner-mode=off", "logging.level.root=error")
                    .properties("synod.registration.port=1", "synod.registration.drain-time=0")
                    .run("--spring.application.name=shop")) {
                assertTrue(health(context).matches("DOWN .*registration=PENDING, problem=.*"), health(context));
                ReactiveDiscoveryClient discovery = context.getBean(ReactiveDiscoveryClient.class);
                assertEquals(List.of(), discovery.getServices().collectList().block());
                member.restart();
                until(() -> discovery.getInstances("shop").hasElements().block()
                        && health(context).startsWith("UP"));
                assertEquals(
                        List.of("shop"), discovery.getServices().collectList().block());

                member.kill();
                until(() -> health(context).startsWith("DOWN"));
                assertEquals(1, discovery.getInstances("shop").count().block());
                assertEquals(
                        List.of("shop"), discovery.getServices().collectList().block());
                member.restart();
            }
        }
    }

    @Test
    void rejectedTokenIsReported() {
        try (ConfigurableApplicationContext context = start(Worker.class, AS_SHOP, "synod.token=wrong")) {
            until(() -> health(context).matches("DOWN .*problem=.*(token|credentials|login).*"));
        }
    }

    @Test
    void partsCanBeTurnedOffAndAMissingNameIsAnError() {
        try (ConfigurableApplicationContext context = start(
                Worker.class,
                "synod.registration.enabled=false",
                "spring.cloud.discovery.enabled=false",
                "management.health.synod.enabled=false")) {
            assertFalse(Stream.of("synodRegistrar", "synodDiscoveryClient", "synodHealthIndicator")
                    .anyMatch(context::containsBean));
            assertEquals(
                    SynodLockProvider.class, context.getBean(LockProvider.class).getClass());
            until(() -> health(context).startsWith("UP")); // with the credentials of the environment
        }
        Exception error = assertThrows(
                Exception.class,
                () -> start(
                        Worker.class,
                        "logging.level.root=off",
                        "spring.application.name=",
                        "synod.shedlock.path=/jobs",
                        "synod.registration.port=1"));
        assertTrue(error.getMessage().contains("synod.registration.service"), error.getMessage());
    }
}
