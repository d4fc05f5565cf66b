import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import synod.Candidate;
import synod.ErrorCode;
import synod.Instance;
import synod.Registration;
import synod.Resolver;
import synod.SynodClient;
import synod.SynodException;
import synod.TreeCache;

/**
 * Registration, lookup, an election, a lock and a tree cache.
 * Run it with `make example-java`, or `java -cp "$JARS/*" Tour.java`.
 */
public class Tour {
    public static void main(String[] arguments) throws Exception {
        // Listen first, so that callers can reach every instance that they find.
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write("hello from Java".getBytes(UTF_8));
            exchange.close();
        });
        server.start();
        Instance self = Instance.onPort(server.getAddress().getPort()).withAddress("127.0.0.1");
        try (SynodClient client = SynodClient.connect();
                Registration registration = client.register("tour-java", self)) {
            System.out.println("registered " + registration.instance().id());
            lookUp(client);
            lead(client);
            countRun(client);
            readCache(client);
        } finally {
            server.stop(0);
        }
    }

    static void lookUp(SynodClient client) throws Exception {
        try (Resolver resolver = client.resolve("tour-java")) {
            Duration timeout = Duration.ofSeconds(30);
            resolver.awaitInstance(timeout);
            HttpRequest request = HttpRequest.newBuilder(URI.create("http://tour-java/")).timeout(timeout).build();
            System.out.println("looked up tour-java: " + resolver.httpClient().send(request, BodyHandlers.ofString()).body());
        }
    }

    /** Resigns when the work returns. After a lost term, it would campaign again. */
    static void lead(SynodClient client) {
        byte[] name = "Java".getBytes(UTF_8);
        try (Candidate candidate = client.lead("/example/tour/leader", name, term -> {
            client.put("/example/tour/last", name, term.guard()); // fails once the term has ended
            System.out.println("elected with token " + term.token());
        })) {
            candidate.await();
        }
    }

    static void countRun(SynodClient client) {
        long runs = client.withLock("/example/tour/lock", lock -> {
            long next = readRuns(client) + 1;
            client.put("/example/tour/runs", Long.toString(next).getBytes(UTF_8), lock.guard());
            return next;
        });
        System.out.println("counted run " + runs + " under the lock");
    }

    /** Has only one read, but a server would keep the cache, and take a snapshot for each request. */
    static void readCache(SynodClient client) {
        try (TreeCache cache = client.cache("/example/tour")) {
            cache.snapshot()
                    .get("/example/tour/runs")
                    .ifPresent(runs -> System.out.println("cached " + runs.path() + " = " + runs.text()));
        }
    }

    static long readRuns(SynodClient client) {
        try {
            return Long.parseLong(new String(client.get("/example/tour/runs").data(), UTF_8));
        } catch (SynodException e) {
            if (e.code() != ErrorCode.NOT_FOUND) {
                throw e;
            }
            return 0;
        }
    }
}
