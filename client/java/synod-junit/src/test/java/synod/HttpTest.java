package synod;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Support.bytes;
import static synod.Support.until;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import synod.junit.SynodExtension;

/** The balancing HTTP client and the HTTP check, against servers on loopback. */
@ExtendWith(SynodExtension.class)
@Timeout(60)
class HttpTest {
    private static final HttpResponse.BodyHandler<String> TEXT = HttpResponse.BodyHandlers.ofString();

    private final List<HttpServer> servers = new ArrayList<>();
    private final AtomicInteger received = new AtomicInteger();
    private volatile int status = 200;

    @AfterEach
    void stopServers() {
        servers.forEach(server -> server.stop(0));
    }

    /** Starts a server that echoes the request. At /drop it closes the connection, and at /hang it never responds. */
    private int serve() throws IOException {
        return serve(HttpServer.create());
    }

    private int serve(HttpServer server) throws IOException {
        server.bind(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", exchange -> {
            byte[] echo = bytes(exchange.getRequestURI() + " "
                    + new String(exchange.getRequestBody().readAllBytes(), UTF_8));
            received.incrementAndGet();
            if (exchange.getRequestURI().getPath().equals("/drop")) {
                exchange.close();
            } else if (!exchange.getRequestURI().getPath().equals("/hang")) {
                exchange.sendResponseHeaders(status, echo.length);
                exchange.getResponseBody().write(echo);
                exchange.close();
            }
        });
        server.start();
        servers.add(server);
        return server.getAddress().getPort();
    }

    private static Resolver resolve(SynodClient client, int... ports) {
        IntStream.of(ports)
                .forEach(port -> client.register("web", Instance.onPort(port).withAddress("localhost")));
        return client.resolve("web");
    }

    private static HttpRequest post(String url) {
        return HttpRequest.newBuilder(URI.create(url))
                .POST(HttpRequest.BodyPublishers.ofString("body"))
                .build();
    }

    private static Set<Integer> picked(Resolver resolver) {
        return Stream.generate(resolver::pick).limit(50).map(Instance::port).collect(Collectors.toSet());
    }

    @Test
    void aPostMovesOnOnlyIfConnectingFails(SynodClient client) throws Exception {
        try (Socket refusing = new Socket()) {
            refusing.bind(new InetSocketAddress("127.0.0.1", 0));
            Resolver resolver = resolve(client, serve(), serve(), refusing.getLocalPort());
            HttpClient http = resolver.httpClient();
            for (int i = 0; i < 6; i++) {
                assertEquals(
                        "/a%2Fb?q=%26 body",
                        http.send(post("http://web/a%2Fb?q=%26"), TEXT).body());
                resolver.connect().close();
            }
            assertEquals(2, picked(resolver).size());
            assertThrows(IOException.class, () -> http.send(post("http://web/drop"), TEXT));
            assertEquals(7, received.get());
        }
    }

    /** Returns a context that presents and trusts one certificate, which keytool makes for these names. */
    private static SSLContext selfSigned(Path directory, String names) throws Exception {
        Path file = directory.resolve("keys");
        String keytool =
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString();
        List<String> command = new ArrayList<>(List.of(keytool, "-keystore", file.toString(), "-ext", "san=" + names));
        command.addAll(List.of(
                "-genkeypair -keyalg EC -dname CN=test -storepass secret -J-XX:TieredStopAtLevel=1".split(" ")));
        assertEquals(0, new ProcessBuilder(command).start().waitFor());
        KeyStore store = KeyStore.getInstance(file.toFile(), "secret".toCharArray());
        KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
        keys.init(store, "secret".toCharArray());
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        return context;
    }

    /** The conformance suite covers only a JVM that may set the header Host. */
    @Test
    void httpsVerifiesTheServiceWithoutTheHostOption(SynodClient client, @TempDir Path directory) throws Exception {
        assertThrows(
                IllegalArgumentException.class, () -> HttpRequest.newBuilder().header("Host", "web"));
        SSLContext context = selfSigned(directory, "dns:web,dns:localhost,ip:127.0.0.1");
        HttpsServer server = HttpsServer.create();
        server.setHttpsConfigurator(new HttpsConfigurator(context));
        Instance instance = Instance.onPort(serve(server)).withId("a");
        HttpClient base = HttpClient.newBuilder().sslContext(context).build();
        for (String address : List.of("127.0.0.1", "localhost")) {
            List<Registration> both = Stream.of("web", "other")
                    .map(name -> client.register(name, instance.withAddress(address)))
                    .toList();
            HttpClient http =
                    client.resolve("other").httpClient(client.resolve("web").httpClient(base));
            assertEquals("/ body", http.send(post("https://web/"), TEXT).body());
            assertThrows(SSLHandshakeException.class, () -> http.send(post("https://other/"), TEXT));
            both.forEach(Registration::close);
        }
        assertEquals(2, received.get());
    }

    @Test
    void aTimeoutOfTheFutureCountsAsAFailureAndACancellationDoesNot(SynodClient client) throws IOException {
        Resolver resolver = resolve(client, serve(), serve());
        HttpClient http = resolver.httpClient();
        CompletableFuture<?> cancelled = http.sendAsync(post("http://web/hang"), TEXT);
        until(() -> received.get() == 1);
        cancelled.cancel(true);
        assertEquals(2, picked(resolver).size());
        http.sendAsync(post("http://web/hang"), TEXT).orTimeout(50, TimeUnit.MILLISECONDS);
        until(() -> picked(resolver).size() == 1);
    }

    @Test
    void otherHostsArePassedOnAndAnEmptyServiceIsAnIoError(SynodClient client) throws Exception {
        HttpClient http = resolve(client).httpClient();
        assertEquals(
                "/ body",
                http.send(post("http://127.0.0.1:" + serve() + "/"), TEXT).body());
        assertTrue(SynodException.has(
                assertThrows(IOException.class, () -> http.send(post("http://web/"), TEXT))
                        .getCause(),
                ErrorCode.NO_INSTANCE));
    }

    @Test
    void anHttpCheckFollowsTheStatus(SynodClient client) throws IOException {
        Check check = Check.http("http://127.0.0.1:" + serve() + "/health").withInterval(Duration.ofMillis(10));
        client.register("web", Instance.onPort(80).withId("a"), check);
        for (Map.Entry<Integer, Health> step : List.of(
                Map.entry(200, Health.PASSING), Map.entry(429, Health.WARNING), Map.entry(503, Health.CRITICAL))) {
            status = step.getKey();
            until(() -> InstanceRecord.decode("a", client.get("/services/web/a").data())
                            .health()
                    == step.getValue());
        }
        assertTrue(new String(client.get("/services/web/a").data(), UTF_8).contains("HTTP 503"));
    }
}
