package synod;

import java.time.Duration;
import java.time.Instant;

/**
 * Describes a node. Revisions number the changes of the whole ensemble.
 *
 * @param created the revision of its creation
 * @param modified the revision of its last write
 * @param childrenModified the revision of the last creation or deletion of a child
 * @param version the number of writes since its creation
 * @param childrenVersion the number of creations and deletions of children
 * @param owner the unsigned ID of its session or lease, or 0
 * @param token the fencing token of a contender that holds its lock, or 0
 * @param mode a number that depends on the kind, such as the holders of a lock
 */
public record Stat(
        long created,
        long modified,
        long childrenModified,
        long version,
        long childrenVersion,
        Instant createTime,
        Instant modifyTime,
        long owner,
        long size,
        long children,
        Kind kind,
        Duration ttl,
        long token,
        long mode) {
    /** Decides the lifetime of a node. */
    public enum Kind {
        /** It stays until it is deleted. */
        PERSISTENT,
        /** It ends with its session. */
        EPHEMERAL,
        /** It ends with its lease. */
        LEASED,
        /** It is deleted after its last child. */
        CONTAINER,
        /** It expires unless it is written in time. */
        TTL,
        /** Its children are the contenders of a lock or an election. */
        LOCK,
        /** It holds or waits for a lock. */
        CONTENDER,
        /** Its children are the instances of a service. */
        SERVICE,
        /** An instance whose owner has expired. */
        SUSPECT,
        /** A kind of a later release. */
        OTHER
    }

    static Stat decode(Fields f) {
        return new Stat(
                f.number(0),
                f.number(1),
                f.number(2),
                f.number(3),
                f.number(4),
                Instant.ofEpochMilli(f.number(6)),
                Instant.ofEpochMilli(f.number(7)),
                f.id(8),
                f.number(9),
                f.number(10),
                f.constant(12, Kind.values(), 0),
                Duration.ofMillis(f.number(13)),
                f.number(14),
                f.number(15));
    }
}
