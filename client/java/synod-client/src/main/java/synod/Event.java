package synod;

import java.util.List;

/**
 * Either the changes of whole revisions, in order, or a state that replaces everything known before. Every watch must
 * handle a state: it comes instead of changes that the ensemble no longer keeps.
 *
 * @param revision the watch is complete up to here
 * @param nodes of a state: all watched nodes that exist, parents first
 * @param isCompacted the state stands for changes that cannot be reported
 */
public record Event(long revision, List<Change> changes, boolean isState, List<Node> nodes, boolean isCompacted) {}
