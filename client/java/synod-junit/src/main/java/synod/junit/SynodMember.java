package synod.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Proxy;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import synod.Config;
import synod.ErrorCode;
import synod.SynodClient;
import synod.SynodException;

/**
 * A real ensemble of one member, on free loopback ports and with a temporary data directory. It has neither TLS nor access
 * control. It runs the program that $SYNODD names, or the synodd in PATH or in an sbin directory.
 */
public final class SynodMember implements AutoCloseable {
    private static final int PORT_ATTEMPTS = 5;
    /** Ends the member when its input is closed, which also happens if this process is killed. */
    private static final String SUPERVISOR =
            "exec 3<&0; \"$@\" 3<&- & member=$!; { read -r line <&3; kill -9 $member; } & wait $member";

    private final Path directory;
    private final SocketAddress address;
    private final String endpoint;
    private final String synodd = findServer();
    private final List<String> command = new ArrayList<>(List.of("/bin/sh", "-c", SUPERVISOR, "sh", synodd));
    private final List<SynodClient> clients = new ArrayList<>();
    private Process process;

    private SynodMember(String[] flags) throws IOException {
        InetAddress loopback = InetAddress.getByName("127.0.0.1");
        try (ServerSocket forClients = new ServerSocket(0, 1, loopback);
                ServerSocket forPeers = new ServerSocket(0, 1, loopback)) {
            address = forClients.getLocalSocketAddress();
            endpoint = "127.0.0.1:" + forClients.getLocalPort();
            command.addAll(
                    List.of("--name", "a", "--clients", endpoint, "--peers", "a=127.0.0.1:" + forPeers.getLocalPort()));
        }
        directory = Files.createTempDirectory("synod-junit-");
        command.addAll(List.of("--data", directory.resolve("data").toString(), "--http", "off"));
        command.addAll(List.of("--space-reserve-bytes", "0", "--segment-bytes", "4M"));
        command.addAll(List.of(flags));
    }

    /** Starts a member, with further arguments of synodd, and waits until it serves requests. */
    public static SynodMember start(String... flags) {
        for (int attempt = 1; ; attempt++) {
            SynodMember member = unchecked(() -> new SynodMember(flags));
            try {
                member.restart();
                return member;
            } catch (IllegalStateException e) {
                boolean isPortTaken = member.log().contains("in use");
                member.close();
                if (!isPortTaken || attempt == PORT_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    private interface Io<T> {
        T run() throws IOException;
    }

    private static <T> T unchecked(Io<T> action) {
        try {
            return action.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String findServer() {
        String name = Optional.ofNullable(System.getenv("SYNODD"))
                .filter(value -> !value.isEmpty())
                .orElse("synodd");
        String directories = name.contains("/") ? "." : searchPath() + ":/usr/local/sbin:/usr/sbin";
        return findProgram(name, directories, "install the Synod server, or set SYNODD to its path");
    }

    private static String searchPath() {
        return System.getenv().getOrDefault("PATH", "");
    }

    private static String findProgram(String name, String directories, String advice) {
        return Stream.of(directories.split(":"))
                .map(directory -> Path.of(directory).resolve(name).toAbsolutePath())
                .filter(file -> Files.isRegularFile(file) && Files.isExecutable(file))
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("cannot find " + name + ": " + advice))
                .toString();
    }

    /** Returns the member's client address, for example for SYNOD_ENDPOINTS. */
    public String endpoint() {
        return endpoint;
    }

    /** Returns a configuration for this member that takes no credentials from the environment. */
    public Config config() {
        return Config.defaults().withEndpoints(endpoint).withoutEnvironmentCredentials();
    }

    /** Returns a new client, which is closed with the member. */
    public SynodClient client() {
        SynodClient client = SynodClient.connect(config());
        synchronized (this) {
            clients.add(client);
        }
        return client;
    }

    /** Returns what the member has logged. */
    public String log() {
        Path file = directory.resolve("log");
        return Files.exists(file) ? new String(unchecked(() -> Files.readAllBytes(file)), UTF_8) : "";
    }

    /**
     * Ends a client's session as if it had timed out. Its locks and ephemeral nodes are gone on return, and the client learns
     * of that a moment later. It runs the synod command that is beside synodd or in PATH.
     */
    public void expireSession(SynodClient client) {
        long session = client.status().session();
        if (session == 0) {
            throw new IllegalArgumentException("the client has no session: it opens one at its first write");
        }
        String synod =
                findProgram("synod", Path.of(synodd).getParent() + ":" + searchPath(), "add its directory to PATH");
        ProcessBuilder builder =
                new ProcessBuilder(synod, "-e", endpoint, "session", "end", Long.toUnsignedString(session));
        builder.environment().keySet().removeIf(name -> name.startsWith("SYNOD_"));
        builder.environment().put("SYNODD_CREDENTIALS_FILE", "");
        Process tool = unchecked(builder.redirectErrorStream(true)::start);
        String output = new String(unchecked(tool.getInputStream()::readAllBytes), UTF_8);
        if (tool.onExit().join().exitValue() != 0) {
            throw new IllegalStateException("cannot end the session: " + output);
        }
    }

    /** Ends the member like a crash. Its data and its address stay for {@link #restart}. */
    public synchronized void kill() {
        if (process != null) {
            unchecked(() -> {
                process.getOutputStream().close();
                return process.onExit().join();
            });
            process = null;
        }
    }

    /** Kills the member if it runs, starts it, and waits until it serves requests. */
    public synchronized void restart() {
        kill();
        ProcessBuilder.Redirect log =
                ProcessBuilder.Redirect.appendTo(directory.resolve("log").toFile());
        process =
                unchecked(new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log)::start);
        // A client that came earlier would log warnings.
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        while (process.isAlive() && !isListening() && deadline - System.nanoTime() > 0) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
        }
        try (SynodClient probe = SynodClient.connectInBackground(config())) {
            CompletableFuture<?> read = probe.getAsync("/").orTimeout(1, TimeUnit.MINUTES);
            process.onExit().thenRun(() -> read.cancel(true));
            read.join();
        } catch (CancellationException | CompletionException e) {
            if (!(e.getCause() instanceof SynodException error && error.code() == ErrorCode.DENIED)) {
                kill();
                throw new IllegalStateException("the member did not start:\n" + log(), e);
            }
        }
    }

    private boolean isListening() {
        try (Socket socket = new Socket(Proxy.NO_PROXY)) {
            socket.connect(address, 1000);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Closes the clients, kills the member and removes its data. It throws if the member had ended by itself. */
    @Override
    public synchronized void close() {
        boolean hasCrashed = process != null && !process.isAlive();
        String log = log();
        for (SynodClient client : clients) {
            try {
                client.close();
            } catch (SynodException e) {
                log += e.getMessage() + "\n"; // as expected if the test has killed the member
            }
        }
        kill();
        delete(directory.toFile());
        if (hasCrashed) {
            throw new IllegalStateException("the member ended unexpectedly:\n" + log);
        }
    }

    private static void delete(File file) {
        Stream.ofNullable(file.listFiles()).flatMap(Stream::of).forEach(SynodMember::delete);
        unchecked(() -> Files.deleteIfExists(file.toPath()));
    }
}
