package synod;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** A subtree at one revision. It never changes, and never has a part of a transaction. */
public final class Snapshot {
    static final Snapshot NOT_LOADED = new Snapshot(0, List.of());

    private static final Comparator<CachedNode> BY_PATH = Comparator.comparing(CachedNode::path);

    private final long revision;
    private final List<CachedNode> nodes;

    private Snapshot(long revision, List<CachedNode> nodes) {
        this.revision = revision;
        this.nodes = nodes;
    }

    /** Returns the revision at which the cache was loaded or last changed. */
    public long revision() {
        return revision;
    }

    /** Returns false only until a cache that was opened in the background has its first state. */
    public boolean isLoaded() {
        return this != NOT_LOADED;
    }

    /** Returns all nodes, sorted by path. */
    public List<CachedNode> nodes() {
        return Collections.unmodifiableList(nodes);
    }

    /** Returns the node at an absolute path. */
    public Optional<CachedNode> get(String path) {
        int index = search(path);
        return index < 0 ? Optional.empty() : Optional.of(nodes.get(index));
    }

    /** Returns the children of the node at an absolute path, sorted by name. */
    public List<CachedNode> children(String path) {
        String prefix = path.endsWith("/") ? path : path + "/";
        int index = search(prefix); // only the root can be found
        return nodes.subList(index < 0 ? -index - 1 : index + 1, nodes.size()).stream()
                .takeWhile(node -> node.path().startsWith(prefix))
                .filter(node -> node.path().indexOf('/', prefix.length()) < 0)
                .toList();
    }

    private int search(String path) {
        return Collections.binarySearch(nodes, new CachedNode(path, null, 0, 0, 0), BY_PATH);
    }

    /** Returns the snapshot that results from one or more events. */
    Snapshot after(List<Event> events) {
        Snapshot base = this;
        SortedMap<String, CachedNode> edits = new TreeMap<>(); // null for a deletion
        for (Event event : events) {
            if (event.isState()) {
                base = NOT_LOADED;
                edits.clear();
            }
            for (Node node : event.nodes()) {
                Stat stat = node.stat();
                edits.put(
                        node.path(),
                        new CachedNode(node.path(), node.data(), stat.modified(), stat.version(), stat.owner()));
            }
            for (Change change : event.changes()) {
                base.note(change, edits);
            }
        }
        return new Snapshot(events.get(events.size() - 1).revision(), base.merge(edits));
    }

    private void note(Change change, SortedMap<String, CachedNode> edits) {
        String path = change.path();
        if (change.kind() == Change.Kind.DELETED) {
            edits.put(path, null);
        } else if (change.kind() == Change.Kind.CREATED || change.kind() == Change.Kind.MODIFIED) {
            byte[] data = change.data();
            // An instance that has become a suspect keeps its data, which that change need not have.
            if (change.kind() == Change.Kind.MODIFIED && change.cause() == Change.Cause.EXPIRED) {
                data = Optional.ofNullable(edits.get(path))
                        .or(() -> get(path))
                        .map(CachedNode::data)
                        .orElse(null);
            }
            edits.put(path, new CachedNode(path, data, change.revision(), change.version(), change.owner()));
        }
    }

    private List<CachedNode> merge(SortedMap<String, CachedNode> edits) {
        List<CachedNode> merged = new ArrayList<>(nodes.size() + edits.size());
        int next = 0;
        for (var edit : edits.entrySet()) {
            int index = search(edit.getKey());
            int end = index < 0 ? -index - 1 : index;
            merged.addAll(nodes.subList(next, end));
            next = index < 0 ? end : end + 1;
            if (edit.getValue() != null) {
                merged.add(edit.getValue());
            }
        }
        merged.addAll(nodes.subList(next, nodes.size()));
        return merged;
    }
}
