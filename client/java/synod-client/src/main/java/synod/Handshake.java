package synod;

import static java.nio.charset.StandardCharsets.UTF_8;
import static synod.Clock.MILLISECOND;
import static synod.Clock.SECOND;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.channels.SocketChannel;
import java.security.cert.CertificateException;
import java.util.HexFormat;
import javax.net.ssl.SSLException;

/** Opens the socket of a connection, greets the member and logs in. It blocks, and runs without the core's lock. */
final class Handshake {
    static final long TIMEOUT = 15 * SECOND;

    private static final long CONNECT_TIMEOUT = 3 * SECOND;
    private static final long OVERLOADED = 50 * MILLISECOND; // a lateness of the timers
    private static final int VERSION = 1, ROLE_CLIENT = 1, ROLE_MEMBER = 2, LEVEL_MIN = 7;

    InputStream input;
    OutputStream output;

    private final Core core;
    private final Connection connection;
    /** Closing it never blocks, unlike closing TLS. */
    private volatile SocketChannel channel;

    private Socket socket;
    private Identity identity;

    Handshake(Core core, Connection connection) {
        this.core = core;
        this.connection = connection;
    }

    InetAddress peer() {
        return channel.socket().getInetAddress();
    }

    boolean usesAccessKey() {
        return identity.usesAccessKey();
    }

    /** Connects, beginning with the nth address of a name, exchanges HELLO, and asks whether the member has a leader. */
    void greet(int nth) throws IOException {
        channel = core.memberNames.connect(connection.endpoint, nth, CONNECT_TIMEOUT);
        identity = core.fallback.choose(core.settings.identities.load(core.threads::warn));
        socket = identity.tls() == null
                ? channel.socket()
                : Tls.wrap(identity.tls(), channel.socket(), connection.endpoint);
        input = new BufferedInputStream(socket.getInputStream(), 16 << 10);
        output = socket.getOutputStream();
        ByteArrayOutputStream frames = new ByteArrayOutputStream();
        frames.writeBytes(
                Wire.frame(Wire.HELLO, Wire.encode(VERSION, VERSION, ROLE_CLIENT, null, 0, null, 0, "", "synod-java")));
        frames.writeBytes(Wire.frame(Wire.PING, Wire.encode(core.mover.ping(1, false))));
        try {
            onHello(exchange(frames.toByteArray(), Wire.HELLO));
            Fields pong = exchange(new byte[0], Wire.PONG);
            connection.away = pong.duration(1);
            connection.membership = pong.id(2);
        } catch (SSLException | SynodException e) {
            SynodException error = classify(e);
            if (SynodException.has(error, ErrorCode.UNTRUSTED, ErrorCode.WRONG_LOGIN, ErrorCode.DENIED)
                    && core.fallback.onTlsRejected(identity)) {
                throw retryWithAccepted(error);
            }
            throw error;
        }
    }

    static void checkHello(Fields hello) {
        if (hello.number(0) > VERSION || hello.number(1) < VERSION || hello.number(2) != ROLE_MEMBER) {
            throw ErrorCode.WRONG_PROTOCOL.error();
        }
        if (hello.number(9) < LEVEL_MIN) { // such a member would ignore some arguments
            throw ErrorCode.WRONG_PROTOCOL.error("the member is older than 0.8.0: upgrade the ensemble");
        }
    }

    private void onHello(Fields hello) {
        checkHello(hello);
        connection.cluster = hello.bytes(3) == null ? "" : HexFormat.of().formatHex(hello.bytes(3));
        connection.member = hello.id(4);
        connection.level = hello.number(9);
    }

    /** Separates mistakes from outages. Only its message tells an alert of the peer from a connection that broke. */
    private SynodException classify(Exception error) {
        String message = String.valueOf(error.getMessage());
        if (SynodException.has(error, ErrorCode.BAD_MESSAGE)
                || message.contains("nrecognized SSL message")
                || message.contains("nrecognized record")) {
            return ErrorCode.WRONG_PROTOCOL.error("check the port, and whether the member uses TLS", error);
        }
        if (error.getCause() instanceof CertificateException) {
            return ErrorCode.UNTRUSTED.error(
                    "this client does not accept the certificate of the member at " + connection.endpoint, error);
        }
        if (message.contains("Received fatal alert")) {
            return ErrorCode.UNTRUSTED.error(
                    "the member rejected this client" + Tls.describeCertificate(identity.certificate()), error);
        }
        return SynodException.of(error);
    }

    /** Returns an error that is no refusal, because another connection may succeed. */
    private SynodException retryWithAccepted(SynodException error) {
        String message = connection.endpoint + " has rejected the credentials in the file, so the client tries the last"
                + " accepted ones: " + error.getMessage();
        core.threads.warn(message);
        return ErrorCode.RETRY.error(message);
    }

    void logIn() throws IOException {
        try {
            if (identity.login() != null) {
                ask(Wire.LOGIN, identity.login());
            }
            if (!identity.digest().isEmpty()) {
                ask(Wire.AUTH_ADD, Wire.encode("digest", identity.digest().getBytes(UTF_8)));
            }
        } catch (SynodException e) {
            throw isRefusal(e) && core.fallback.onLoginRejected(identity) ? retryWithAccepted(e) : e;
        }
        core.fallback.onAccepted(identity);
    }

    /** Reports whether only an operator can cure the failure of a login. */
    static boolean isRefusal(SynodException error) {
        return SynodException.has(
                error, ErrorCode.WRONG_LOGIN, ErrorCode.DENIED, ErrorCode.BAD_ARGUMENT, ErrorCode.UNSUPPORTED);
    }

    /** Makes a request, and throws its error unless that is harmless. */
    void ask(int op, byte[] body, ErrorCode... harmless) throws IOException {
        Call call = new Call(op, body);
        call.xid = ++connection.lastXid;
        SynodException error =
                Response.decode(exchange(call.frame(), Wire.RESPONSE)).error();
        if (error != null && !SynodException.has(error, harmless)) {
            throw error;
        }
    }

    private Fields exchange(byte[] frames, int wanted) throws IOException {
        // An overloaded process may be the cause of a delay itself, and a new handshake would only add to its load.
        long timeout = core.timers.late > OVERLOADED ? 4 * TIMEOUT : TIMEOUT;
        socket.setSoTimeout((int) Clock.toMillis(timeout));
        output.write(frames);
        for (long deadline = Clock.monotonic() + timeout; Clock.monotonic() < deadline; ) {
            Wire.Frame frame = Wire.read(input);
            if (frame.type() == Wire.REFUSED) {
                throw frame.decode().refusal();
            }
            if (frame.type() == wanted) {
                socket.setSoTimeout(0);
                return frame.decode();
            }
        }
        throw new SocketTimeoutException("the member does not respond");
    }

    void close() {
        try {
            if (channel != null) {
                channel.close();
            }
        } catch (IOException e) {
            core.threads.warn("cannot close the connection to " + connection.endpoint + ": " + e);
        }
    }
}
