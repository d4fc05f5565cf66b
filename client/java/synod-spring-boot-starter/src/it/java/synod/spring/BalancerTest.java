package synod.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.spring.StarterTest.start;
import static synod.spring.StarterTest.until;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiPredicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.loadbalancer.DefaultRequest;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.client.loadbalancer.LoadBalancerClient;
import org.springframework.cloud.client.loadbalancer.RetryableRequestContext;
import org.springframework.cloud.loadbalancer.annotation.LoadBalancerClients;
import org.springframework.cloud.loadbalancer.core.ServiceInstanceListSupplier;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.web.client.HttpClientErrorException;
import org.springframework.web.client.ResourceAccessException;
import org.springframework.web.client.RestTemplate;
import org.springframework.web.reactive.function.client.WebClient;
import synod.Instance;
import synod.SynodClient;

/** Failed instances. Needs the same ensemble as StarterTest. tests/system/java/spring_recipes.sh covers spring-retry. */
@SuppressWarnings("removal") // RestTemplate
class BalancerTest {
    private static final String EAST = "synod.registration.zone=east";
    private static final String PREFER_ZONE = "spring.cloud.loadbalancer.configurations=zone-preference";

    private final SynodClient admin = SynodClient.connect();
    private final List<HttpServer> servers = new ArrayList<>();

    @EnableAutoConfiguration
    static class Caller {
        @Bean
        @LoadBalanced
        RestTemplate template() {
            return new RestTemplate();
        }

        @Bean
        @LoadBalanced
        WebClient.Builder webClients() {
            return WebClient.builder();
        }
    }

    @LoadBalancerClients(defaultConfiguration = OwnSupplier.class)
    static class CallerWithOwnSupplier extends Caller {}

    static class OwnSupplier {
        @Bean
        ServiceInstanceListSupplier instances(ConfigurableApplicationContext context) {
            return ServiceInstanceListSupplier.builder()
                    .withDiscoveryClient()
                    .withRetryAwareness()
                    .withZonePreference()
                    .build(context);
        }
    }

    @AfterEach
    void cleanUp() {
        servers.forEach(server -> server.stop(0));
        admin.close();
    }

    private void register(String service, String zone, int port) {
        admin.register(service, Instance.onPort(port).withAddress("127.0.0.1").withZone(zone));
    }

    /** Starts an instance that responds with its zone and the request's body, and returns its count of requests. */
    private AtomicInteger serve(String service, String zone, AtomicInteger status) throws IOException {
        AtomicInteger requests = new AtomicInteger();
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", exchange -> {
            requests.incrementAndGet();
            byte[] body = (zone + new String(exchange.getRequestBody().readAllBytes(), UTF_8)).getBytes(UTF_8);
            exchange.sendResponseHeaders(status.get(), body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
        servers.add(server);
        register(service, zone, server.getAddress().getPort());
        return requests;
    }

    private static void fail(LoadBalancerClient balancer, ServiceInstance instance) {
        assertThrows(
                IOException.class,
                () -> balancer.execute(instance.getServiceId(), instance, chosen -> {
                    throw new IOException("refused");
                }));
    }

    private static ServiceInstance retryAfter(LoadBalancerClient balancer, ServiceInstance previous) {
        fail(balancer, previous);
        return balancer.choose(previous.getServiceId(), new DefaultRequest<>(new RetryableRequestContext(previous)));
    }

    @Test
    void retriesLeaveAFailedZoneAndCallsReturnWhenItRecovers() throws IOException {
        AtomicInteger status = new AtomicInteger(503);
        register("retried", "east", 1);
        AtomicInteger overloaded = serve("retried", "east", status);
        serve("retried", "west", new AtomicInteger(200));
        try (ConfigurableApplicationContext context = start(
                Caller.class,
                EAST,
                PREFER_ZONE,
                "spring.cloud.loadbalancer.retry.enabled=true",
                "spring.cloud.loadbalancer.retry.retryable-status-codes=503",
                "spring.cloud.loadbalancer.retry.max-retries-on-next-service-instance=2")) {
            WebClient client =
                    context.getBean("webClients", WebClient.Builder.class).build();
            var call = client.get().uri("http://retried/").retrieve().bodyToMono(String.class);
            assertEquals("west", call.block());
            assertEquals(1, overloaded.get());
            assertEquals(
                    3,
                    context.getBean(DiscoveryClient.class)
                            .getInstances("retried")
                            .size());
            status.set(200);
            until(() -> call.block().equals("east"));
        }
    }

    @Test
    void retriesSkipAllEarlierFailuresAndTakeTurnsWhenAllHaveFailed() {
        register("failing", "east", 1);
        register("failing", "east", 2);
        register("failing", "west", 3);
        try (ConfigurableApplicationContext context = start(CallerWithOwnSupplier.class, EAST)) {
            LoadBalancerClient balancer = context.getBean(LoadBalancerClient.class);
            ServiceInstance first = balancer.choose("failing");
            ServiceInstance second = retryAfter(balancer, first);
            assertEquals(3, first.getPort() + second.getPort());
            until(() -> balancer.choose("failing").equals(first)); // it is due for a trial, but not for a retry
            ServiceInstance third = retryAfter(balancer, second);
            assertEquals(3, third.getPort());
            assertEquals(first, retryAfter(balancer, third));
            assertEquals(second, retryAfter(balancer, first));
        }
    }

    /** Makes 600 calls, of which those that the predicate names by number and port fail, and counts those to each port. */
    private static int[] callsByPort(String service, BiPredicate<Integer, Integer> fails) throws IOException {
        int[] counts = new int[4];
        try (ConfigurableApplicationContext context = start(Caller.class, EAST, PREFER_ZONE)) {
            LoadBalancerClient balancer = context.getBean(LoadBalancerClient.class);
            for (int number = 0; number < 600; number++) {
                ServiceInstance instance = balancer.choose(service);
                counts[instance.getPort()]++;
                if (fails.test(number, instance.getPort())) {
                    fail(balancer, instance);
                } else {
                    balancer.execute(service, instance, chosen -> "");
                }
            }
        }
        return counts;
    }

    @Test
    void anInstanceIsAvoidedInProportionToItsFailures() throws IOException {
        register("flaky", "east", 1);
        register("flaky", "east", 2);
        register("flaky", "west", 3);
        assertEquals(0, callsByPort("flaky", (number, port) -> number % 100 == 0)[3]);
        int[] counts = callsByPort("flaky", (number, port) -> port == 1);
        assertTrue(counts[1] <= 12 && counts[3] == 0, Arrays.toString(counts));
    }

    @Test
    void springsSwitchTurnsAvoidanceOff() {
        register("unfiltered", "east", 1);
        register("unfiltered", "west", 2);
        try (ConfigurableApplicationContext context = start(
                Caller.class, EAST, PREFER_ZONE, "spring.cloud.loadbalancer.retry.avoid-previous-instance=false")) {
            LoadBalancerClient balancer = context.getBean(LoadBalancerClient.class);
            assertEquals(1, retryAfter(balancer, balancer.choose("unfiltered")).getPort());
        }
    }

    @Test
    void clientsWithTheTimeoutPassOnBodiesAndErrors() throws IOException {
        AtomicInteger status = new AtomicInteger(200);
        serve("echo", "east", status);
        try (ConfigurableApplicationContext context = start(Caller.class, "synod.http.timeout=1m")) {
            RestTemplate template = context.getBean(RestTemplate.class);
            assertEquals("east wind", template.patchForObject("http://echo/", " wind", String.class));
            status.set(404);
            HttpClientErrorException error = assertThrows(
                    HttpClientErrorException.NotFound.class, () -> template.getForObject("http://echo/", String.class));
            assertEquals("east", error.getResponseBodyAsString());
        }
    }

    @Test
    void clientsWithTheTimeoutAskForNoUpgradeAndRedirectOnlyAGet() throws IOException {
        serve("moved", "east", new AtomicInteger(200));
        servers.get(0).createContext("/old", exchange -> {
            exchange.getRequestBody().readAllBytes();
            exchange.getResponseHeaders().add("Location", "/new");
            exchange.sendResponseHeaders(exchange.getRequestHeaders().containsKey("Upgrade") ? 400 : 303, -1);
            exchange.close();
        });
        try (ConfigurableApplicationContext context = start(Caller.class, "synod.http.timeout=1m")) {
            RestTemplate template = context.getBean(RestTemplate.class);
            assertEquals("east", template.getForObject("http://moved/old", String.class));
            assertEquals(
                    "/new",
                    template.postForLocation("http://moved/old", "order").toString());
        }
    }

    @Test
    void theTimeoutEndsAnAttemptAtAnInstanceThatHangs() throws IOException {
        try (ServerSocket frozen = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
                ConfigurableApplicationContext context =
                        start(Caller.class, EAST, PREFER_ZONE, "synod.http.timeout=1s")) {
            register("hanging", "east", frozen.getLocalPort());
            register("hanging", "west", 1);
            RestTemplate template = context.getBean(RestTemplate.class);
            assertThrows(ResourceAccessException.class, () -> template.getForObject("http://hanging/", String.class));
            assertEquals(
                    1,
                    context.getBean(LoadBalancerClient.class).choose("hanging").getPort());
        }
    }
}
