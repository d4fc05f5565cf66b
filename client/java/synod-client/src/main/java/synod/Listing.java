package synod;

import java.util.List;

/** The children of a node at one revision, in the byte order of their names. */
public record Listing(long revision, List<Node> children) {}
