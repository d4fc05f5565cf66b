package synod;

import java.io.IOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.time.Duration;
import java.util.List;

/**
 * Makes an instance critical while it has a derived address that its host has lost. The instance must not move instead:
 * its ID and its host's drain name the address.
 */
final class AddressCheck {
    private AddressCheck() {}

    /** Adds a running check of the instance's present address. */
    static void start(Core core, Publisher publisher, List<Checker> checkers) {
        String derived = publisher.seen.instance.address();
        InetAddress address = Endpoint.literal(derived);
        if (address == null || address.isLoopbackAddress()) {
            return;
        }
        Check check = Check.of(() -> {
                    if (isLost(address) && derived.equals(core.read(() -> publisher.seen.instance.address()))) {
                        throw new Checker.PublicFailure("the host no longer has this address");
                    }
                })
                .withInterval(Duration.ofSeconds(2))
                .withTimeout(Duration.ofHours(1))
                .withFall(1);
        Checker checker = new Checker(core, check, "address", Health.PASSING, publisher);
        checkers.add(checker);
        checker.start();
    }

    private static boolean isLost(InetAddress address) {
        try {
            new DatagramSocket(0, address).close();
            return false;
        } catch (BindException e) { // it also stands for a missing permission, and for a lack of ports
            return !isOfAnInterface(address);
        } catch (IOException e) {
            return false;
        }
    }

    private static boolean isOfAnInterface(InetAddress address) {
        try {
            return NetworkInterface.getByInetAddress(address) != null;
        } catch (SocketException e) {
            return false;
        }
    }
}
