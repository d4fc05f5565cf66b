package synod;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;

/**
 * What a client presents on one connection.
 *
 * @param tls null for plain TCP
 * @param certificate the text of its own certificate, or empty
 * @param login the body of LOGIN, or null
 * @param parts the kinds of credentials that it has
 */
record Identity(
        SSLContext tls, String certificate, byte[] login, String digest, boolean usesAccessKey, Set<String> parts) {
    @Override
    public String toString() {
        return parts.toString();
    }

    private static Identity read(Credentials values, SSLContext given) {
        ErrorCode.BAD_CONFIG.require(
                !values.hasAny("digest") || values.get("digest").contains(":"),
                "the digest must have the form USER:PASSWORD");
        byte[] login = encodeLogin(values);
        Set<String> parts = Stream.of("authority", "certificate")
                .filter(values::hasAny)
                .collect(Collectors.toCollection(HashSet::new));
        SSLContext tls = given != null || parts.isEmpty() ? given : Tls.read(values);
        if (login != null) {
            parts.add("login");
        }
        String certificate = given == null && values.hasAny("certificate")
                ? Credentials.readText(Path.of(values.get("certificate")))
                : "";
        return new Identity(tls, certificate, login, values.get("digest"), values.hasAny("access_key"), parts);
    }

    private static byte[] encodeLogin(Credentials values) {
        if (!values.hasAny("user", "password", "token", "access_key")) {
            return null;
        }
        boolean hasUser = values.hasAny("user");
        boolean hasKey = values.hasAny("access_key");
        ErrorCode.BAD_CONFIG.require(
                !values.hasAny("token") || !values.hasAny("password") && (!hasUser || hasKey),
                "a token is set together with a user or password: remove one of them");
        ErrorCode.BAD_CONFIG.require(!values.hasAny("password") || hasUser, "a password is set without a user");
        ErrorCode.BAD_CONFIG.require(
                values.hasAny("password", "token", "access_key"), "a user is set without a password");
        String secret = values.get("password") + values.get("token").strip();
        byte[] key = hasKey
                ? Credentials.readText(Path.of(values.get("access_key")))
                        .lines()
                        .findFirst()
                        .orElse("")
                        .getBytes(UTF_8)
                : null;
        return Wire.encode(
                hasUser ? values.get("user") : null, secret.isEmpty() ? null : secret.getBytes(UTF_8), key, null);
    }

    /** Reads the credentials file, and the files that it names, for each connection. It has its own lock. */
    static final class Source {
        /** From the environment and the Config, in rising precedence. */
        private final List<Map<String, String>> overrides = new ArrayList<>();

        private final SSLContext tls;
        /** Null if there is none, or if it is a pipe and can be read only once. */
        private final Path file;

        private Credentials fromFile = new Credentials();
        private Identity latest;
        private String reported = "";

        Source(Config config, Map<String, String> environment) {
            Path named = config.credentials;
            if (config.usesEnvironment) {
                String variable = environment.getOrDefault("SYNOD_CREDENTIALS", "");
                named = variable.isEmpty() ? null : Path.of(variable);
                overrides.add(variables(
                        environment,
                        "authority",
                        "certificate",
                        "key",
                        "user",
                        "password",
                        "token",
                        "access_key",
                        "digest"));
            }
            if (named != null) {
                fromFile = Credentials.read(named);
            }
            if (!fromFile.hasAny("endpoints") || !outranksWrapper(named, environment)) {
                overrides.add(variables(environment, "endpoints"));
            }
            overrides.add(variables(environment, "site", "moves", "client_name"));
            overrides.add(config.values);
            file = named != null && Files.isRegularFile(named) ? named : null;
            ErrorCode.BAD_CONFIG.require(
                    file == null || !fromFile.values.isEmpty() || values().hasAny("endpoints"),
                    "the credentials file " + file + " has no settings");
            tls = config.tls;
            latest = read(values(), tls);
        }

        /**
         * Reports whether a wrapper such as "synod lock" has set SYNOD_ENDPOINTS, and has not passed on this file. It then
         * sets SYNOD_INHERITED to "ENDPOINTS FILE".
         */
        private static boolean outranksWrapper(Path file, Map<String, String> environment) {
            String mark = environment.getOrDefault("SYNOD_INHERITED", "");
            String prefix = environment.getOrDefault("SYNOD_ENDPOINTS", "") + " ";
            try {
                return mark.startsWith(prefix) && !Files.isSameFile(file, Path.of(mark.substring(prefix.length())));
            } catch (IOException | InvalidPathException e) {
                return true;
            }
        }

        private static Map<String, String> variables(Map<String, String> environment, String... keys) {
            return Stream.of(keys)
                    .collect(Collectors.toMap(
                            key -> key, key -> environment.getOrDefault("SYNOD_" + key.toUpperCase(Locale.ROOT), "")));
        }

        Credentials values() {
            Credentials all = new Credentials();
            all.override(fromFile.values);
            overrides.forEach(all::override);
            return all;
        }

        /** Returns the identity for a new connection: the last valid one while the files are missing or partly replaced. */
        synchronized Identity load(Consumer<String> log) {
            List<String> problems = new ArrayList<>();
            for (Runnable step : List.<Runnable>of(this::reloadFile, this::reloadIdentity)) {
                try {
                    step.run();
                } catch (SynodException | InvalidPathException e) {
                    problems.add(e.getMessage());
                }
            }
            String problem = String.join("; ", problems);
            if (!problem.isEmpty()
                    && !problem.equals(reported)
                    && !Thread.currentThread().isInterrupted()) {
                log.accept("keeping the previous credentials: " + problem);
            }
            reported = problem;
            return latest;
        }

        private void reloadFile() {
            if (file != null) {
                Credentials next = Credentials.read(file);
                ErrorCode.BAD_CONFIG.require(
                        !next.values.isEmpty() || fromFile.values.isEmpty(), file + " has no settings");
                fromFile = next;
            }
        }

        private void reloadIdentity() {
            Credentials values = values();
            for (String key : Credentials.PATH_KEYS) { // opening a pipe again could block
                ErrorCode.BAD_CONFIG.require(
                        !values.hasAny(key) || new File(values.get(key)).isFile(),
                        values.get(key) + " cannot be read again");
            }
            Identity next = read(values, tls);
            // A file that is being written may be valid but incomplete, and make the client anonymous or trust other
            // CAs.
            ErrorCode.BAD_CONFIG.require(
                    next.parts.containsAll(latest.parts),
                    "the CA, the certificate or the login is missing; restart the program if that is intended");
            latest = next;
        }
    }
}
