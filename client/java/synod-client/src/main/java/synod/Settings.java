package synod;

import static java.nio.charset.StandardCharsets.UTF_8;
import static synod.Clock.SECOND;

import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** A configuration that has been completed and validated. */
final class Settings {
    private static final int DEFAULT_PORT = 7400;

    final Identity.Source identities;
    final List<Endpoint> endpoints;
    final long sessionTimeout;
    final long requestTimeout;
    final String site;
    final Config.Moves moves;
    /** The argument "client" of SESSION_OPEN and LEASE_GRANT. */
    final byte[] clientInfo;

    Settings(Config config, Map<String, String> environment) {
        identities = new Identity.Source(config, environment);
        Credentials found = identities.values();
        endpoints = Stream.of(Text.orElse(found.get("endpoints"), "127.0.0.1").split(",", -1))
                .map(Settings::parseEndpoint)
                .distinct()
                .toList();
        sessionTimeout = Clock.nanos(config.sessionTimeout);
        ErrorCode.BAD_CONFIG.require(
                sessionTimeout >= SECOND && sessionTimeout <= 3600 * SECOND,
                "the session timeout is not between 1 s and 1 h");
        requestTimeout = Clock.nanos(config.requestTimeout);
        ErrorCode.BAD_CONFIG.require(requestTimeout > 0, "the request timeout is not positive");
        site = found.get("site");
        ErrorCode.BAD_CONFIG.require(
                site.isEmpty() || site.length() <= Text.MAX_NAME && Text.hasNameCharacters(site),
                "invalid site \"" + site + "\": expected at most 63 characters from A-Z a-z 0-9 . _ -");
        String movesName = Text.orElse(found.get("moves"), site.isEmpty() ? "named" : "any");
        ErrorCode.BAD_CONFIG.require(
                List.of("off", "named", "any").contains(movesName),
                "invalid moves \"" + movesName + "\": expected off, named or any");
        moves = Config.Moves.valueOf(movesName.toUpperCase(Locale.ROOT));
        String name = found.get("client_name");
        ErrorCode.BAD_CONFIG.require(
                name.getBytes(UTF_8).length <= 128 && Text.isPrintable(name),
                "the client name must be at most 128 bytes of printable UTF-8");
        clientInfo = Wire.encode(name.isEmpty() ? defaultName(environment) : name, "");
    }

    private static Endpoint parseEndpoint(String text) {
        Endpoint endpoint = Endpoint.parse(text.replaceAll("\\h", " ").strip(), DEFAULT_PORT);
        ErrorCode.BAD_CONFIG.require(
                endpoint != null,
                "invalid endpoint \"" + text + "\": expected HOST:PORT, with an IPv6 address in brackets");
        return endpoint;
    }

    /** Avoids InetAddress.getLocalHost(), which waits for DNS. */
    private static String defaultName(Map<String, String> environment) {
        String program = System.getProperty("sun.java.command", "java").replaceAll(" .*|[^ ]*[/\\\\]", "");
        String host;
        try {
            host = Credentials.readText(Path.of("/proc/sys/kernel/hostname")).strip();
        } catch (SynodException e) {
            host = environment.getOrDefault("COMPUTERNAME", environment.getOrDefault("HOSTNAME", ""));
        }
        return Text.cut(program, 48) + "[" + ProcessHandle.current().pid() + "]@" + Text.cut(host, 64);
    }
}
