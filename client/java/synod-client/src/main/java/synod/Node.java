package synod;

/**
 * The state of a node.
 *
 * @param data null if it has no data, which differs from empty data
 * @param revision the revision at which it was read
 */
public record Node(String path, byte[] data, long revision, Stat stat) {
    /** Returns the last component of the path. */
    public String name() {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    /** Decodes a stat, and the data that follows it. */
    static Node decode(String path, long revision, Fields fields, int index) {
        return new Node(path, fields.bytes(index + 1), revision, Stat.decode(fields.array(index)));
    }
}
