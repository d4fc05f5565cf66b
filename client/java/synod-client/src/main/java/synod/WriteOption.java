package synod;

import java.time.Duration;
import java.util.List;

/** Modifies a write. Every {@link Condition} is one. An option that does not apply to the operation gives BAD_ARGUMENT. */
public sealed class WriteOption permits Condition {
    final int flag;
    /** The arguments kind, lease and ttl_ms, or none. */
    final List<Long> lifetime;

    WriteOption(int flag, List<Long> lifetime) {
        this.flag = flag;
        this.lifetime = lifetime;
    }

    static WriteOption kind(Stat.Kind kind, long lease, long ttlMillis) {
        return new WriteOption(0, List.of((long) kind.ordinal(), lease, ttlMillis));
    }

    /** Makes create and put create missing parents. */
    public static WriteOption parents() {
        return new WriteOption(Wire.PARENTS, List.of());
    }

    /** Makes create append an increasing number to the path. */
    public static WriteOption sequential() {
        return new WriteOption(Wire.SEQUENTIAL, List.of());
    }

    /** Makes delete remove the node's descendants too. */
    public static WriteOption recursive() {
        return new WriteOption(Wire.RECURSIVE, List.of());
    }

    /** Returns the node as it was before the write, in {@link Result#node}. */
    public static WriteOption previous() {
        return new WriteOption(Wire.PREVIOUS, List.of());
    }

    /** Makes the node end with the client's {@link Session}. */
    public static WriteOption ephemeral() {
        return kind(Stat.Kind.EPHEMERAL, 0, 0);
    }

    /** Makes the node end with a {@link Lease}. */
    public static WriteOption lease(long id) {
        return kind(Stat.Kind.LEASED, id, 0);
    }

    /** Makes the node end when it has no children and was not written for this long. */
    public static WriteOption ttl(Duration ttl) {
        return kind(Stat.Kind.TTL, 0, Clock.toMillis(Clock.nanos(ttl)));
    }

    /** Makes the node end about a minute after its last child. */
    public static WriteOption container() {
        return kind(Stat.Kind.CONTAINER, 0, 0);
    }
}
