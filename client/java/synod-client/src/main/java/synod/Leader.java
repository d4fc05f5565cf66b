package synod;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The winner of an election.
 *
 * @param value its value, or null
 * @param token the fencing token of its term, or 0 if there is no leader
 */
public record Leader(byte[] value, long token) {
    static final Leader NONE = new Leader(null, 0);

    static Step<Leader> read(Reads reads, String path) {
        return reads.list(path).ignore(ErrorCode.NOT_FOUND).map(listing -> {
            Leader leader = listing == null ? NONE : among(candidates(listing.children()));
            ErrorCode.NO_LEADER.require(leader.token != 0, "");
            return leader;
        });
    }

    /** Returns the candidates among the children of an election, by path. */
    static Map<String, Leader> candidates(List<Node> nodes) {
        Map<String, Leader> candidates = new HashMap<>();
        nodes.stream()
                .filter(node -> node.stat().kind() == Stat.Kind.CONTENDER)
                .forEach(node -> candidates.put(
                        node.path(), new Leader(node.data(), node.stat().token())));
        return candidates;
    }

    static Leader among(Map<String, Leader> candidates) {
        return candidates.values().stream().reduce(NONE, (best, other) -> other.token > best.token ? other : best);
    }
}
