package synod;

import static java.nio.charset.StandardCharsets.UTF_8;
import static synod.Clock.SECOND;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URISyntaxException;
import java.time.Duration;
import java.util.Base64;
import java.util.Objects;

/**
 * An immutable health check that the instance's own process runs. Its first result counts at once, but a warning leaves
 * the instance STARTING until the check has passed.
 */
public final class Check extends RegisterOption {
    /** The application's own test of its health. */
    @FunctionalInterface
    public interface Probe {
        /**
         * Returns if the instance is healthy. It runs on a thread of its own, which is interrupted at the timeout. Its
         * exception may contain secrets, so it is logged instead of published, unless it is a {@link Warning}.
         */
        void run() throws Exception;
    }

    /** Makes a check report WARNING instead of failing. */
    public static final class Warning extends Exception {
        private static final long serialVersionUID = 1;

        /** Creates a warning, whose message every reader of the service can see. */
        public Warning(String message) {
            super(message);
        }
    }

    interface Action {
        void run(Names names, long timeout) throws Exception;
    }

    final String kind;
    final Action action;
    final long interval;
    final long timeout;
    final int rise;
    final int fall;

    private Check(String kind, Action action, long interval, long timeout, int rise, int fall) {
        ErrorCode.BAD_ARGUMENT.require(
                interval > 0 && timeout > 0 && rise > 0 && fall > 0, "the numbers of a check must be positive");
        this.kind = kind;
        this.action = action;
        this.interval = interval;
        this.timeout = timeout;
        this.rise = rise;
        this.fall = fall;
    }

    private Check(String kind, Action action) {
        this(kind, action, 10 * SECOND, 2 * SECOND, 1, 3);
    }

    /** Returns a check that passes if the probe returns. */
    public static Check of(Probe probe) {
        Objects.requireNonNull(probe);
        return new Check("function", (names, timeout) -> probe.run());
    }

    /** Passes if HOST:PORT accepts a connection. */
    public static Check tcp(String address) {
        Endpoint endpoint = Endpoint.parse(address, 0);
        ErrorCode.BAD_ARGUMENT.require(endpoint != null, "a TCP check needs HOST:PORT, not \"" + address + "\"");
        return new Check(
                "tcp", (names, timeout) -> names.connect(endpoint, 0, timeout).close());
    }

    /** Passes if a GET request gets the status 2xx, and warns for 429. It uses no proxy. */
    public static Check http(String url) {
        try {
            URI uri = new URI(url);
            if (uri.getRawAuthority() != null && ("http".equals(uri.getScheme()) || "https".equals(uri.getScheme()))) {
                return new Check(
                        "http",
                        (names, timeout) -> get(uri, (int) Math.min(Clock.toMillis(timeout), Integer.MAX_VALUE)));
            }
            throw new URISyntaxException("", "not HTTP");
        } catch (URISyntaxException e) { // its message has the URL, which may contain a secret
            throw ErrorCode.BAD_ARGUMENT.error("an HTTP check needs a URL such as http://127.0.0.1:8080/health");
        }
    }

    /** Avoids java.net.http, whose clients each start a thread. */
    private static void get(URI uri, int timeoutMillis) throws IOException, Warning {
        HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
        try {
            connection.setConnectTimeout(timeoutMillis);
            connection.setReadTimeout(timeoutMillis);
            connection.setUseCaches(false);
            connection.setRequestProperty("Connection", "close");
            if (uri.getUserInfo() != null) {
                connection.setRequestProperty(
                        "Authorization",
                        "Basic "
                                + Base64.getEncoder()
                                        .encodeToString(uri.getUserInfo().getBytes(UTF_8)));
            }
            int status = connection.getResponseCode();
            if (status == 429) {
                throw new Warning("HTTP 429");
            }
            if (status / 100 != 2) {
                throw new IOException("HTTP " + status);
            }
        } finally {
            connection.disconnect();
        }
    }

    /** Sets the time between runs, which is 10 s by default. */
    public Check withInterval(Duration value) {
        return new Check(kind, action, Clock.nanos(value), timeout, rise, fall);
    }

    /** Sets the time limit of a run, which is 2 s by default. */
    public Check withTimeout(Duration value) {
        return new Check(kind, action, interval, Clock.nanos(value), rise, fall);
    }

    /** Sets how many consecutive successes end CRITICAL: 1 by default. */
    public Check withRise(int value) {
        return new Check(kind, action, interval, timeout, value, fall);
    }

    /** Sets how many consecutive failures cause CRITICAL: 3 by default. */
    public Check withFall(int value) {
        return new Check(kind, action, interval, timeout, rise, value);
    }
}
