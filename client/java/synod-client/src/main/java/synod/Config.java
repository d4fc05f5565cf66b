package synod;

import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;

/**
 * An immutable configuration of a client. What it does not set comes from the SYNOD_* variables, or else from the
 * credentials file, so {@code Config.defaults()} connects as the synod command does.
 */
public final class Config {
    /** Where a member may send the client for better performance. */
    public enum Moves {
        /** Nowhere. */
        OFF,
        /** To a member among the endpoints. */
        NAMED,
        /** To any member. */
        ANY
    }

    /** By the keys of the credentials file. */
    final Map<String, String> values = new HashMap<>();
    /** Null for $SYNOD_CREDENTIALS. */
    Path credentials;

    SSLContext tls;
    boolean usesEnvironment = true;
    Duration sessionTimeout = Duration.ofSeconds(10);
    Duration requestTimeout = Duration.ofSeconds(30);

    private Config() {}

    /** Returns the configuration that takes everything from the environment. */
    public static Config defaults() {
        return new Config();
    }

    private Config with(Consumer<Config> change) {
        Config copy = new Config();
        copy.values.putAll(values);
        copy.credentials = credentials;
        copy.tls = tls;
        copy.usesEnvironment = usesEnvironment;
        copy.sessionTimeout = sessionTimeout;
        copy.requestTimeout = requestTimeout;
        change.accept(copy);
        return copy;
    }

    private Config with(String key, String value) {
        return with(copy -> copy.values.put(key, Objects.requireNonNull(value)));
    }

    /** Sets the addresses of some members, as HOST or HOST:PORT. The client learns the others. */
    public Config withEndpoints(String... endpoints) {
        return with("endpoints", String.join(",", endpoints));
    }

    /**
     * Sets a file from "synod init" or "synod cert issue". Its login and certificates are read again for each connection,
     * and no credentials come from the environment.
     */
    public Config withCredentials(Path file) {
        return withoutEnvironmentCredentials().with(copy -> copy.credentials = Objects.requireNonNull(file));
    }

    /** Ignores $SYNOD_CREDENTIALS and the variables of the login and the certificates. */
    public Config withoutEnvironmentCredentials() {
        return with(copy -> copy.usesEnvironment = false);
    }

    /** Replaces the certificates of the credentials file. No credentials come from the environment. */
    public Config withTls(SSLContext context) {
        return withoutEnvironmentCredentials().with(copy -> copy.tls = Objects.requireNonNull(context));
    }

    /** Replaces the login of the credentials file. */
    public Config withLogin(String user, String password) {
        return with("user", user).with("password", password);
    }

    /** Replaces the login of the credentials file. */
    public Config withToken(String token) {
        return with("token", token);
    }

    /**
     * Sets how long the locks, instances and ephemeral nodes of a client outlast its last contact with the ensemble: from
     * 1 s to 1 h, and 10 s by default.
     */
    public Config withSessionTimeout(Duration timeout) {
        return with(copy -> copy.sessionTimeout = Objects.requireNonNull(timeout));
    }

    /** Limits connecting and each request, but not waiting for a lock or an event. The default is 30 s. */
    public Config withRequestTimeout(Duration timeout) {
        return with(copy -> copy.requestTimeout = Objects.requireNonNull(timeout));
    }

    /** Identifies the client to operators. The default is $SYNOD_CLIENT_NAME, or PROGRAM[PID]@HOST. */
    public Config withName(String name) {
        return with("client_name", name);
    }

    /** Prefers the members with this label. */
    public Config withSite(String site) {
        return with("site", site);
    }

    /** Limits planned moves. The default is ANY with a site, and otherwise NAMED. */
    public Config withMoves(Moves moves) {
        return with("moves", moves.name().toLowerCase(Locale.ROOT));
    }
}
