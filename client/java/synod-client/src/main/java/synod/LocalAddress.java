package synod;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.LinkedHashSet;
import java.util.Set;

/** Finds this host's address towards the ensemble. That is a loopback address only if all of the members' are, too. */
final class LocalAddress {
    private LocalAddress() {}

    /** Replaces an empty or wildcard address. */
    static Step<String> find(Core core, Scope scope, String wildcard) {
        return scope.send(new Call(Wire.MEMBERS, Wire.encode()))
                .ignore(ErrorCode.DENIED)
                .then(response -> {
                    Set<Endpoint> targets = new LinkedHashSet<>();
                    targets.add(core.connection == null ? null : core.connection.endpoint);
                    targets.addAll(core.settings.endpoints);
                    for (Route.Member member :
                            Route.Member.decodeAll(response == null ? Fields.EMPTY : response.result())) {
                        targets.add(member.address());
                        targets.add(member.peer());
                    }
                    targets.remove(null);
                    return scope.offload(() -> select(core.memberNames, targets, wildcard));
                });
    }

    private static String select(Names names, Set<Endpoint> targets, String wildcard) {
        InetAddress loopback = null;
        for (Endpoint target : targets) {
            InetAddress own = towards(names, target, Endpoint.wildcard(wildcard) instanceof Inet4Address);
            if (own != null && !own.isLoopbackAddress()) {
                return Endpoint.format(own);
            }
            loopback = loopback == null ? own : loopback;
        }
        if (loopback == null) {
            throw ErrorCode.BAD_ARGUMENT.error("callers cannot connect to \"" + wildcard
                    + "\", and no such address of this host reaches the ensemble: set the address");
        }
        return Endpoint.format(loopback);
    }

    /** Returns null without a route. Connecting a datagram socket sends nothing. */
    private static InetAddress towards(Names names, Endpoint target, boolean needsIpv4) {
        try {
            for (InetAddress address : names.resolve(target.host(), Handshake.TIMEOUT)) {
                InetAddress own = needsIpv4 && !(address instanceof Inet4Address)
                        ? null
                        : towards(new InetSocketAddress(address, target.port()));
                if (own != null) {
                    return own;
                }
            }
            return null;
        } catch (IOException e) {
            return null;
        }
    }

    private static InetAddress towards(InetSocketAddress target) {
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(target);
            return socket.getLocalAddress().isAnyLocalAddress() ? null : socket.getLocalAddress();
        } catch (IOException e) {
            return null;
        }
    }
}
