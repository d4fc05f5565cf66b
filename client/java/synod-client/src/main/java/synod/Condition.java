package synod;

import java.util.List;

/**
 * Must hold for a write, which otherwise fails with CONFLICT, or selects the branch of a {@link Txn}. In a write, the
 * empty path means the node that is written. Of a missing node, only {@link #missing} holds.
 */
public final class Condition extends WriteOption {
    /** A number in {@link Stat}. */
    public enum Field {
        /** It rises with each write of the node. */
        VERSION(2),
        /** The revision of the node's creation. */
        CREATED(3),
        /** The revision of its latest write. */
        MODIFIED(4),
        /** The ID of its session or lease, or 0. */
        OWNER(5),
        /** It rises when a child is created or deleted. */
        CHILDREN_VERSION(7),
        /** The number of children. */
        CHILDREN(8);

        private final int number;

        Field(int number) {
            this.number = number;
        }
    }

    /** Compares a field with a value, as unsigned numbers. */
    public enum Relation {
        /** The field equals the value. */
        EQUAL,
        /** The field differs from the value. */
        NOT_EQUAL,
        /** The field is less than the value. */
        LESS,
        /** The field is greater than the value. */
        GREATER
    }

    private static final int EXISTS = 1, DATA = 6, TOKEN = 9;

    private final String path;
    private final Wire.Packed encoded;

    private Condition(int kind, Relation relation, String path, Object value) {
        super(0, List.of());
        this.path = path;
        encoded = new Wire.Packed(Wire.encode(kind, relation.ordinal() + 1, path.isEmpty() ? null : path, value));
    }

    /** Holds if a field of the node has this relation to the value. */
    public static Condition compare(String path, Field field, Relation relation, long value) {
        return new Condition(field.number, relation, path, value);
    }

    /** Holds if the node exists. */
    public static Condition exists(String path) {
        return new Condition(EXISTS, Relation.EQUAL, path, 1);
    }

    /** Holds if the node does not exist. */
    public static Condition missing(String path) {
        return new Condition(EXISTS, Relation.EQUAL, path, 0);
    }

    /** Holds if the node has not been written or deleted since it was read. */
    public static Condition unchanged(Node node) {
        return compare(node.path(), Field.MODIFIED, Relation.EQUAL, node.stat().modified());
    }

    /** Holds if the node has exactly this data. */
    public static Condition hasData(String path, byte[] data) {
        return new Condition(DATA, Relation.EQUAL, path, data);
    }

    /** Holds while this lock's grant or this item's claim lasts. Otherwise the write or transaction fails with FENCED. */
    public static Condition guard(String lockPath, long token) {
        return new Condition(TOKEN, Relation.EQUAL, lockPath, token);
    }

    Wire.Packed encode() {
        Text.checkPath(Text.orElse(path, "/"));
        return encoded;
    }
}
