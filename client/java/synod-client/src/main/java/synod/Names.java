package synod;

import static synod.Clock.MILLISECOND;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Makes connections independent of a slow or failing name server. Every use starts a query or joins the running one. Its
 * answer is kept even if it comes late, and is used when the next query is slow. This class has its own lock.
 */
final class Names {
    interface Lookup {
        InetAddress[] addresses(String host) throws UnknownHostException;
    }

    private static final long MEMBER_WAIT = 100 * MILLISECOND; // until the remembered addresses are used
    private static final long STAGGER_MILLIS = 200; // until the next address is tried as well
    private static final int MAX_NAMES = 512;

    private static final class Name {
        boolean isRunning;
        long started;
        long answeredAt;
        List<InetAddress> answer = List.of();
        /** The address of the last good handshake. */
        InetAddress working;

        String failure = "no answer in time";
    }

    /** Tests replace it. */
    volatile Lookup lookup = InetAddress::getAllByName;

    private final Threads threads;
    /** The caller checks which peer is at an address, and so may use it after the name is gone. */
    private final boolean hasHandshake;

    private final Map<String, Name> names = new LinkedHashMap<>(16, 0.75f, true);

    Names(Threads threads, boolean hasHandshake) {
        this.threads = threads;
        this.hasHandshake = hasHandshake;
    }

    /** Resolves a name in the background. */
    synchronized void refresh(String host) {
        if (Endpoint.literal(host) == null) {
            query(host);
        }
    }

    private Name query(String host) {
        Name name = names.computeIfAbsent(host, key -> new Name());
        if (names.size() > MAX_NAMES) {
            names.remove(names.keySet().iterator().next());
        }
        if (!name.isRunning) {
            name.isRunning = true;
            name.started = Clock.monotonic();
            threads.start(() -> runQuery(host, name));
        }
        return name;
    }

    private void runQuery(String host, Name name) {
        try {
            finish(name, alternateFamilies(lookup.addresses(host)), null);
        } catch (UnknownHostException | RuntimeException e) {
            finish(name, hasHandshake ? name.answer : List.of(), e.getMessage());
        }
    }

    private synchronized void finish(Name name, List<InetAddress> answer, String failure) {
        name.isRunning = false;
        name.answer = answer;
        name.answeredAt = failure == null ? Clock.monotonic() : 0;
        name.failure = failure == null ? name.failure : failure;
        notifyAll();
    }

    /** Keeps a broken IP version from delaying the other one (RFC 8305, section 4). */
    private static List<InetAddress> alternateFamilies(InetAddress[] addresses) {
        Map<Boolean, List<InetAddress>> families = Stream.of(addresses)
                .collect(Collectors.partitioningBy(address -> address.getClass() == addresses[0].getClass()));
        List<InetAddress> ordered = new ArrayList<>();
        for (int i = 0; i < addresses.length; i++) {
            families.get(true).stream().skip(i).limit(1).forEach(ordered::add);
            families.get(false).stream().skip(i).limit(1).forEach(ordered::add);
        }
        return ordered;
    }

    /** Blocks until it has at least one address to try. */
    synchronized List<InetAddress> resolve(String host, long timeout) throws IOException {
        if (Endpoint.literal(host) != null) {
            return List.of(InetAddress.getByName(host));
        }
        Name name = query(host);
        long deadline = name.answer.isEmpty()
                ? Clock.monotonic() + timeout
                : name.started + (hasHandshake ? MEMBER_WAIT : timeout / 2);
        try {
            while (name.isRunning && Clock.monotonic() < deadline) {
                TimeUnit.NANOSECONDS.timedWait(this, deadline - Clock.monotonic());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
        List<InetAddress> addresses = Stream.concat(name.answer.stream(), Stream.ofNullable(name.working))
                .distinct()
                .toList();
        if (addresses.isEmpty()) {
            throw new UnknownHostException("cannot resolve " + host + ": " + name.failure);
        }
        return addresses;
    }

    /**
     * Blocks until one of the endpoint's addresses accepts a connection, beginning with the nth. The lookup and the
     * connection each get the timeout. An interrupt ends this call, and any later I/O of the thread on the channel.
     */
    SocketChannel connect(Endpoint endpoint, int nth, long timeout) throws IOException {
        List<InetAddress> addresses = new ArrayList<>(resolve(endpoint.host(), timeout));
        Collections.rotate(addresses, -(nth % addresses.size()));
        List<SocketChannel> channels = new ArrayList<>();
        try {
            SocketChannel winner =
                    race(new ArrayDeque<>(addresses), endpoint.port(), Clock.monotonic() + timeout, channels);
            winner.configureBlocking(true);
            winner.socket().setTcpNoDelay(true);
            channels.remove(winner);
            return winner;
        } finally {
            for (SocketChannel loser : channels) {
                loser.close();
            }
        }
    }

    private static SocketChannel race(Queue<InetAddress> untried, int port, long deadline, List<SocketChannel> channels)
            throws IOException {
        try (Selector selector = Selector.open()) {
            for (int remaining = untried.size(); Clock.monotonic() < deadline; ) {
                if (Thread.currentThread().isInterrupted()) {
                    throw new InterruptedIOException();
                }
                try {
                    if (!untried.isEmpty()) {
                        SocketChannel channel = SocketChannel.open();
                        channels.add(channel);
                        channel.configureBlocking(false).register(selector, SelectionKey.OP_CONNECT);
                        if (channel.connect(new InetSocketAddress(untried.remove(), port))) {
                            return channel;
                        }
                    }
                    selector.selectedKeys().clear();
                    selector.select(STAGGER_MILLIS);
                    for (SelectionKey key : selector.selectedKeys()) {
                        if (key.isValid() && ((SocketChannel) key.channel()).finishConnect()) {
                            return (SocketChannel) key.channel();
                        }
                    }
                } catch (IOException | UnsupportedAddressTypeException e) {
                    if (--remaining == 0) {
                        throw e instanceof IOException failure
                                ? failure
                                : new ConnectException("this host has no IPv6");
                    }
                }
            }
            throw new SocketTimeoutException("connecting timed out");
        }
    }

    synchronized void noteWorking(String host, InetAddress address) {
        if (names.containsKey(host)) {
            names.get(host).working = address;
        }
    }

    /** Reports whether DNS has given this address after a time of Clock.monotonic(). */
    synchronized boolean confirms(String host, InetAddress address, long since) {
        Name name = names.get(host);
        return name == null || name.answeredAt > since && name.answer.contains(address);
    }
}
