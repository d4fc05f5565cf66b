package synod;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.Support.bytes;
import static synod.Support.until;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import synod.junit.SynodExtension;

/** The balancing HTTP client and the HTTP check, against servers on loopback. */
@ExtendWith({SynodExtension.class, OnVirtualThread.class})
@Timeout(60)
class HttpTest {
    private static final HttpResponse.BodyHandler<String> TEXT = HttpResponse.BodyHandlers.ofString();

    private final List<HttpServer> servers = new ArrayList<>();
    private final AtomicInteger received = new AtomicInteger();
    private volatile int status = 200;
    private volatile Headers headers;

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
            headers = exchange.getRequestHeaders();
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

    /** Four picks reach both of two instances, and one failure is avoided for ten. */
    private static Set<Integer> picked(Resolver resolver) {
        return picked(resolver, 4);
    }

    private static Set<Integer> picked(Resolver resolver, int count) {
        return Stream.generate(resolver::pick).limit(count).map(Instance::port).collect(Collectors.toSet());
    }

    @Test
    void aPostMovesOnOnlyIfConnectingFails(SynodClient client) throws Exception {
        try (Socket refusing = new Socket()) {
            refusing.bind(new InetSocketAddress("127.0.0.1", 0));
            Resolver resolver = resolve(client, serve(), serve(), refusing.getLocalPort());
            HttpClient http = resolver.httpClient();
            for (int i = 0; i < 15; i++) {
                assertEquals(
                        "/a%2Fb?q=%26 body",
                        http.send(post("http://web/a%2Fb?q=%26"), TEXT).body());
                resolver.connect().close();
            }
            assertEquals(2, picked(resolver, 20).size());
            assertThrows(IOException.class, () -> http.send(post("http://web/drop"), TEXT));
            assertEquals(16, received.get());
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
    void aTimeoutOfTheFutureCountsAsAFailureAndAnEarlyCancellationDoesNot(SynodClient client) throws IOException {
        Resolver resolver = resolve(client, serve(), serve());
        HttpClient http = resolver.httpClient();
        long began = Clock.monotonic();
        http.sendAsync(post("http://web/hang"), TEXT).cancel(true);
        boolean wasEarly = Clock.monotonic() - began < Exchange.SLOW;
        assertTrue(picked(resolver).size() == 2 || !wasEarly);
        http.sendAsync(post("http://web/hang"), TEXT).orTimeout(50, TimeUnit.MILLISECONDS);
        until(() -> picked(resolver).size() == 1);
    }

    @Test
    void aLateCancellationCountsAsAFailure(SynodClient client) throws IOException {
        Resolver resolver = resolve(client, serve(), serve());
        CompletableFuture<?> body =
                resolver.httpClient().sendAsync(post("http://web/hang"), TEXT).thenApply(HttpResponse::body);
        long sent = Clock.monotonic();
        until(() -> Clock.monotonic() - sent > Exchange.SLOW);
        body.cancel(true);
        assertEquals(1, picked(resolver).size());
    }

    /** Without TLS, the header Upgrade shows that Java offers HTTP/2. */
    @Test
    @Tag("host")
    @EnabledIfSystemProperty(named = "jdk.httpclient.allowRestrictedHeaders", matches = "host")
    void aRequestHasEitherTheServiceAsItsHostOrHttp2(SynodClient client) throws Exception {
        int port = serve();
        HttpClient http = resolve(client, port).httpClient();
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://web/"));
        http.send(request.build(), TEXT);
        assertEquals("web null", headers.getFirst("Host") + " " + headers.getFirst("Upgrade"));
        http.send(request.version(HttpClient.Version.HTTP_2).build(), TEXT);
        assertEquals("127.0.0.1:" + port + " h2c", headers.getFirst("Host") + " " + headers.getFirst("Upgrade"));
    }

    @Test
    void aServiceWithAnUnderscoreHasAHost(SynodClient client) throws Exception {
        client.register("my_api", Instance.onPort(serve()));
        Resolver resolver = client.resolve("my_api");
        assertEquals("my-api", resolver.host());
        assertEquals(
                "/ body",
                resolver.httpClient().send(post("http://my-api/"), TEXT).body());
    }

    @Test
    void aWebSocketMovesOnIfConnectingFails(SynodClient client) throws Exception {
        try (Socket refusing = new Socket();
                ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            refusing.bind(new InetSocketAddress("127.0.0.1", 0));
            WebSocket.Builder builder = resolve(client, server.getLocalPort(), refusing.getLocalPort())
                    .httpClient()
                    .newWebSocketBuilder()
                    .header("Name", "value");
            for (int i = 0; i < 2; i++) {
                CompletableFuture<WebSocket> opened =
                        builder.buildAsync(URI.create("ws://web/feed"), new WebSocket.Listener() {});
                try (Socket peer = server.accept()) {
                    assertTrue(upgrade(peer).containsAll(List.of("GET /feed HTTP/1.1", "Name: value")));
                    opened.join().abort();
                }
            }
        }
    }

    /** Accepts a WebSocket, and returns the lines of its request. */
    private static List<String> upgrade(Socket peer) throws Exception {
        List<String> lines = new BufferedReader(new InputStreamReader(peer.getInputStream(), UTF_8))
                .lines()
                .takeWhile(line -> !line.isEmpty())
                .toList();
        String key = lines.stream()
                .filter(line -> line.startsWith("Sec-WebSocket-Key: "))
                .findAny()
                .orElseThrow()
                .split(" ")[1];
        byte[] hash = MessageDigest.getInstance("SHA-1").digest(bytes(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"));
        peer.getOutputStream()
                .write(bytes("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                        + "Sec-WebSocket-Accept: " + Base64.getEncoder().encodeToString(hash) + "\r\n\r\n"));
        return lines;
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

    @Test
    void theExceptionOfAFunctionIsNotPublished(SynodClient client) {
        Check check = Check.of(() -> {
            throw new IOException("no driver for jdbc:x://db?password=hunter2");
        });
        client.register("web", Instance.onPort(80).withId("a"), check);
        until(() -> new String(client.get("/services/web/a").data(), UTF_8).contains("\"the check function failed\""));
    }
}
