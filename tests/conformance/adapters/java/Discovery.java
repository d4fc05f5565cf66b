import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import synod.Check;
import synod.Health;
import synod.Instance;
import synod.RegisterOption;
import synod.Registration;
import synod.Resolver;
import synod.ResolverOption;
import synod.SynodClient;

/** Registrations, and a resolver with its HTTP client. */
final class Discovery {
    private final Resolver resolver;
    private HttpClient http;

    private Discovery(Resolver resolver) {
        this.resolver = resolver;
    }

    static Map<String, Object> register(SynodClient client, Adapter.Request request) {
        Instance instance = Instance.onPort((int) request.number("port"))
                .withId(request.text("instance"))
                .withAddress(request.text("address"));
        instance = request.number("weight") == 0 ? instance : instance.withWeight((int) request.number("weight"));
        instance = request.text("tag").isEmpty() ? instance : instance.withTags(request.text("tag"));
        List<RegisterOption> options = new ArrayList<>();
        if (!request.text("check").isEmpty()) {
            options.add(Check.tcp(request.text("check")).withInterval(Duration.ofMillis(200)));
        }
        if (request.flag("background")) {
            options.add(RegisterOption.inBackground());
        }
        Registration registration = request.await(
                client.registerAsync(request.text("service"), instance, options.toArray(RegisterOption[]::new)));
        request.define(next -> switch (next.text("op")) {
            case "state" -> state(registration);
            case "update" -> next.done(registration.updateAsync(old -> edit(old, next)));
            case "close" -> next.done(registration.closeAsync());
            default -> next.unknown();
        });
        return Adapter.NOTHING;
    }

    private static Instance edit(Instance old, Adapter.Request request) {
        if (!request.text("tag").isEmpty()) {
            return old.withTags(request.text("tag"));
        }
        return old.withHealth(Health.valueOf(request.text("health").toUpperCase(Locale.ROOT)));
    }

    private static Map<String, Object> state(Registration registration) {
        boolean isDrained = registration.whenDrained().isDone();
        Registration.State current = registration.state();
        Map<String, Object> state = Adapter.state(
                current == Registration.State.REGISTERED, current == Registration.State.ENDED, registration.problem());
        state.put("drained", isDrained && current != Registration.State.ENDED);
        return state;
    }

    static Map<String, Object> resolve(SynodClient client, Adapter.Request request) {
        List<ResolverOption> options = new ArrayList<>(List.of(ResolverOption.preferZone(request.text("prefer_zone"))));
        if (!request.text("tag").isEmpty()) {
            options.add(ResolverOption.tag(request.text("tag")));
        }
        if (!request.text("zone").isEmpty()) {
            options.add(ResolverOption.filter(instance -> instance.zone().equals(request.text("zone"))));
        }
        if (request.flag("background")) {
            options.add(ResolverOption.inBackground());
        }
        request.define(
                new Discovery(request.await(
                        client.resolveAsync(request.text("service"), options.toArray(ResolverOption[]::new))))::handle);
        return Adapter.NOTHING;
    }

    private Map<String, Object> handle(Adapter.Request request) throws Exception {
        return switch (request.text("op")) {
            case "state" -> {
                Map<String, Object> state = Adapter.state(resolver.problem());
                state.put(
                        "instances",
                        resolver.instances().stream().map(Instance::id).toList());
                yield state;
            }
            case "pick" -> Map.of("instance", resolver.pick().id());
            case "fetch" -> {
                HttpRequest get = HttpRequest.newBuilder(URI.create(request.text("url")))
                        .timeout(request.millis("timeout_ms"))
                        .build();
                HttpResponse<String> response =
                        httpClient(request.text("ca")).send(get, HttpResponse.BodyHandlers.ofString());
                yield Map.of("status", response.statusCode(), "body", response.body());
            }
            case "close" -> Adapter.closed(resolver);
            default -> request.unknown();
        };
    }

    private synchronized HttpClient httpClient(String authority) throws IOException, GeneralSecurityException {
        if (http == null) {
            http = authority.isEmpty()
                    ? resolver.httpClient()
                    : resolver.httpClient(HttpClient.newBuilder()
                            .sslContext(trusting(authority))
                            .build());
        }
        return http;
    }

    private static SSLContext trusting(String authority) throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        try (InputStream pem = Files.newInputStream(Path.of(authority))) {
            store.setCertificateEntry(
                    "ca", CertificateFactory.getInstance("X.509").generateCertificate(pem));
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, trust.getTrustManagers(), null);
        return context;
    }
}
