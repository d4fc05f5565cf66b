package synod;

/**
 * One change of one node.
 *
 * @param version after the change, or before the deletion
 * @param owner likewise, the unsigned ID of its session or lease, or 0
 * @param data the new data, or null
 */
public record Change(long revision, String path, Kind kind, long version, long owner, Cause cause, byte[] data) {
    /** What has happened to the node. */
    public enum Kind {
        /** The node is new. */
        CREATED,
        /** The node was written. */
        MODIFIED,
        /** The node is gone, and the change's cause says why. */
        DELETED,
        /** The contender now holds its lock, with the change's revision as its token. */
        GRANTED,
        /** A kind of a later release. */
        OTHER
    }

    /** Why it has happened. */
    public enum Cause {
        /** A client's write. */
        REQUEST,
        /** The owner closed its session, or deregistered the instance. */
        CLOSED,
        /** The node or its owner expired. */
        EXPIRED,
        /** The owner was revoked. */
        REVOKED,
        /** Another owner took the node over. */
        SUPERSEDED,
        /** A cause of a later release. */
        OTHER
    }

    static Change decode(Fields f) {
        return new Change(
                f.number(0),
                f.text(2),
                f.constant(3, Kind.values(), 1),
                f.number(4),
                f.id(5),
                f.constant(6, Cause.values(), 0),
                f.bytes(7));
    }
}
