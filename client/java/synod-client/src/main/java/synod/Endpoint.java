package synod;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A host and a port. The host is a name, or an IP address without brackets. */
record Endpoint(String host, int port) {
    private static final Pattern FORM = Pattern.compile("(?:\\[([^\\[\\]]+)]|([^:\\[\\]]+))(?::([0-9]{1,5}))?");
    private static final Pattern IPV4 =
            Pattern.compile("((25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])(\\.(?!$)|$)){4}");
    /** The lookahead excludes the leading zeros that InetAddress accepts and inet_pton does not. */
    private static final Pattern IPV6 = Pattern.compile(
            "(?![^%]*(?:\\p{XDigit}{5}|\\.0\\d|:0\\d+\\.))" + "([0-9A-Fa-f]*:[0-9A-Fa-f:.]+)(%[A-Za-z0-9._-]{1,253})?");

    private static final Pattern WILDCARD_IPV4 =
            Pattern.compile("(0[xX])?0+(\\.(0[xX])?0+){0,3}\\.?"); // as in inet_aton

    /** Parses HOST or HOST:PORT, and returns null if that is not valid. */
    static Endpoint parse(String text, int defaultPort) {
        Matcher form = FORM.matcher(text);
        if (!form.matches()) {
            return null;
        }
        String host = form.group(form.group(1) != null ? 1 : 2);
        int port = form.group(3) == null ? defaultPort : Integer.parseInt(form.group(3));
        return isHost(host) && port >= 1 && port <= 65535 ? new Endpoint(host, port) : null;
    }

    /** Parses an IP address without its scope, and returns null for anything else. It never asks DNS. */
    static InetAddress literal(String host) {
        try {
            Matcher ipv6 = IPV6.matcher(host);
            if (ipv6.matches()) {
                return InetAddress.getByName("[" + ipv6.group(1) + "]");
            }
            return IPV4.matcher(host).matches() ? InetAddress.getByName(host) : null;
        } catch (UnknownHostException e) {
            return null;
        }
    }

    /** Shortens an IPv6 address as the other libraries do (RFC 5952), so that all derive the same ID from it. */
    static String format(InetAddress address) {
        String text = address.getHostAddress();
        for (int zeros = 8; zeros >= 2 && !text.contains("::"); zeros--) {
            text = text.replaceFirst("(^|:)0(:0){" + (zeros - 1) + "}(:|$|(?=%))", "::");
        }
        return text;
    }

    static boolean isHost(String host) {
        return host.length() <= 253 && (Text.hasNameCharacters(host) || literal(host) != null);
    }

    /** Returns the wildcard address that the host spells, or null. */
    static InetAddress wildcard(String host) {
        InetAddress address = literal(
                WILDCARD_IPV4.matcher(host).matches()
                        ? "0.0.0.0"
                        : host.replace("[", "").replace("]", ""));
        return address != null && address.isAnyLocalAddress() ? address : null;
    }

    @Override
    public String toString() {
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }
}
