package synod;

import static java.nio.charset.StandardCharsets.UTF_8;

/**
 * A node of a {@link Snapshot}. Its numbers are those of {@link Stat}.
 *
 * @param data null if it has no data, which differs from empty data
 */
public record CachedNode(String path, byte[] data, long modified, long version, long owner) {
    /** Returns a copy of the data, or null. */
    @Override
    public byte[] data() {
        return data == null ? null : data.clone();
    }

    /** Returns the data as UTF-8, or "" if there is none. */
    public String text() {
        return data == null ? "" : new String(data, UTF_8);
    }

    /** Returns the last component of the path. */
    public String name() {
        return path.substring(path.lastIndexOf('/') + 1);
    }
}
