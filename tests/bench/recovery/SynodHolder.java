import java.nio.charset.StandardCharsets;
import java.time.Duration;
import synod.Config;
import synod.ErrorCode;
import synod.Lock;
import synod.SynodClient;
import synod.SynodException;

/** Holds a lock and writes, through Synod's library: SynodHolder ENDPOINTS PATH. main.py describes its output. */
public final class SynodHolder {
    private static final Duration SESSION = Duration.ofSeconds(10);
    private static final Duration PAUSE = Duration.ofMillis(40);
    private static final byte[] VALUE = "value".getBytes(StandardCharsets.UTF_8);

    private SynodHolder() {}

    private static void keepWriting(SynodClient client, String path) {
        try {
            while (true) {
                try {
                    client.put(path, VALUE);
                    System.out.println("wrote");
                } catch (SynodException error) {
                    System.err.println(error);
                }
                Thread.sleep(PAUSE);
            }
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
        }
    }

    private static boolean isKept(SynodClient client, String path, Lock lock) {
        try {
            client.put(path, VALUE, lock.guard());
            return lock.isHeld();
        } catch (SynodException error) {
            if (error.code() == ErrorCode.FENCED || error.code() == ErrorCode.NOT_HELD) {
                return false;
            }
            throw error;
        }
    }

    public static void main(String[] arguments) throws Exception {
        String path = arguments[1];
        SynodClient client = SynodClient.connect(
                Config.defaults().withEndpoints(arguments[0].split(",")).withSessionTimeout(SESSION));
        Lock lock = client.lock(path + "-lock");
        Thread.ofPlatform().daemon().start(() -> keepWriting(client, path));
        System.in.readAllBytes();
        System.out.println(isKept(client, path, lock) ? "kept" : "lost");
        System.exit(0);
    }
}
