package synod;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.pcollections.TreePMap;

/** A subtree at one revision. It never changes, and never has a part of a transaction. */
public final class Snapshot {
    static final Snapshot NOT_LOADED = new Snapshot(0, TreePMap.empty());

    private final long revision;
    /** By path. Snapshots share its unchanged parts. */
    private final TreePMap<String, CachedNode> nodes;

    private volatile List<CachedNode> list;

    private Snapshot(long revision, TreePMap<String, CachedNode> nodes) {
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

    /** Returns all nodes, sorted by path. The first call builds the list. */
    public List<CachedNode> nodes() {
        if (list == null) {
            list = Collections.unmodifiableList(new ArrayList<>(nodes.values()));
        }
        return list;
    }

    /** Returns the node at an absolute path. */
    public Optional<CachedNode> get(String path) {
        return Optional.ofNullable(nodes.get(path));
    }

    /** Returns the children of the node at an absolute path, sorted by name. */
    public List<CachedNode> children(String path) {
        String prefix = path.endsWith("/") ? path : path + "/";
        List<CachedNode> children = new ArrayList<>();
        Iterator<CachedNode> rest = nodes.tailMap(prefix, false).values().iterator(); // the root is not its own child
        while (rest.hasNext()) {
            CachedNode node = rest.next();
            if (!node.path().startsWith(prefix)) {
                break;
            }
            int slash = node.path().indexOf('/', prefix.length());
            if (slash < 0) {
                children.add(node);
            } else { // "0" follows "/", so this skips the child's descendants
                rest = nodes.tailMap(node.path().substring(0, slash) + "0")
                        .values()
                        .iterator();
            }
        }
        return Collections.unmodifiableList(children);
    }

    /** Returns the snapshot that results from one or more events. */
    Snapshot after(List<Event> events) {
        TreePMap<String, CachedNode> next = nodes;
        for (Event event : events) {
            if (event.isState()) {
                next = load(event.nodes());
            }
            for (Change change : event.changes()) {
                next = apply(next, change);
            }
        }
        return new Snapshot(events.get(events.size() - 1).revision(), next);
    }

    private static TreePMap<String, CachedNode> load(List<Node> state) {
        SortedMap<String, CachedNode> sorted = new TreeMap<>();
        for (Node node : state) {
            Stat stat = node.stat();
            sorted.put(
                    node.path(),
                    new CachedNode(node.path(), node.data(), stat.modified(), stat.version(), stat.owner()));
        }
        return TreePMap.fromSortedMap(sorted);
    }

    private static TreePMap<String, CachedNode> apply(TreePMap<String, CachedNode> nodes, Change change) {
        String path = change.path();
        if (change.kind() != Change.Kind.CREATED && change.kind() != Change.Kind.MODIFIED) {
            return change.kind() == Change.Kind.DELETED ? nodes.minus(path) : nodes;
        }
        byte[] data = change.data();
        // An instance that has become a suspect keeps its data, which that change need not have.
        if (change.kind() == Change.Kind.MODIFIED && change.cause() == Change.Cause.EXPIRED) {
            data = Optional.ofNullable(nodes.get(path)).map(CachedNode::data).orElse(null);
        }
        return nodes.plus(path, new CachedNode(path, data, change.revision(), change.version(), change.owner()));
    }
}
