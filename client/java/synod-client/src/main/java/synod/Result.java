package synod;

import java.util.Optional;

/**
 * Describes an operation that has succeeded.
 *
 * @param path includes the number that {@link WriteOption#sequential} has appended
 * @param version the new version of a node that was written
 * @param deleted the number of deleted nodes
 * @param node that of {@link Op#get}, or with {@link WriteOption#previous} the node if it existed
 */
public record Result(long revision, String path, long version, long deleted, Optional<Node> node) {}
