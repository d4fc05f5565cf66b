package synod;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** The local copy of one service. It runs the application's filter, so it is used without the lock, by one thread at a time. */
final class Catalog {
    private static final long DEFAULT_BRAKE = 50;
    private static final long MIN_SUSPECTS = 3;

    /** Classified once, when its node changes. The result is null unless the instance takes traffic and matches. */
    private record Entry(InstanceRecord stored, boolean isSuspect, Instance result) {}

    /** The stat of the service's node, or null. */
    Stat service;
    /** That node has changed, and a change has no stat. */
    boolean needsStat;

    private final Threads threads;
    private final String path;
    private final Predicate<Instance> filter;
    private final Map<String, Entry> entries = new TreeMap<>();

    Catalog(Threads threads, String path, Predicate<Instance> filter) {
        this.threads = threads;
        this.path = path;
        this.filter = filter;
    }

    void apply(Event event) {
        if (event.isState()) {
            entries.clear();
            service = null;
            needsStat = false;
        }
        for (Node node : event.nodes()) {
            if (node.path().equals(path)) {
                service = node.stat();
            } else {
                put(
                        node.name(),
                        InstanceRecord.decode(node.name(), node.data()),
                        node.stat().kind() == Stat.Kind.SUSPECT);
            }
        }
        event.changes().forEach(this::apply);
    }

    private void apply(Change change) {
        String id = change.path().substring(change.path().lastIndexOf('/') + 1);
        Entry old = entries.get(id);
        boolean hasExpired = change.cause() == Change.Cause.EXPIRED;
        if (change.path().equals(path)) {
            needsStat = true;
        } else if (change.kind() == Change.Kind.DELETED) {
            entries.remove(id);
        } else if (change.kind() == Change.Kind.MODIFIED && hasExpired && old != null) {
            put(id, old.stored, true);
        } else if (change.kind() == Change.Kind.CREATED || change.kind() == Change.Kind.MODIFIED) {
            put(
                    id,
                    InstanceRecord.decode(id, change.data()),
                    hasExpired || old != null && old.isSuspect && change.owner() == 0);
        }
    }

    private void put(String id, InstanceRecord stored, boolean isSuspect) {
        if (stored.isDormant) {
            entries.remove(id);
            return;
        }
        Instance result = !stored.takesTraffic()
                ? null
                : isSuspect || stored.isProtected ? stored.instance.asSilent() : stored.instance;
        entries.put(id, new Entry(stored, isSuspect, result != null && matches(result) ? result : null));
    }

    /** A filter that fails for one instance must not keep the others, or their removal, from the application. */
    private boolean matches(Instance instance) {
        try {
            return filter.test(instance);
        } catch (RuntimeException e) {
            threads.warn("skipping " + path + "/" + instance.id() + ", because the filter has thrown " + e);
            return false;
        }
    }

    /** Reports whether lookups return the silent instances. It must agree with client/record/usable.c. */
    private boolean usesSilent() {
        long suspects = entries.values().stream().filter(Entry::isSuspect).count();
        Map<Boolean, Long> live = entries.values().stream()
                .filter(entry -> !entry.isSuspect && entry.stored.takesTraffic())
                .collect(Collectors.partitioningBy(entry -> entry.stored.isProtected, Collectors.counting()));
        boolean isExplicit = service != null
                && service.kind() == Stat.Kind.SERVICE
                && (service.mode() != DEFAULT_BRAKE || !service.ttl().isZero());
        return live.get(false) == 0
                || isExplicit
                        && (live.get(true) > 0
                                || suspects >= MIN_SUSPECTS && suspects * 100 > entries.size() * service.mode());
    }

    /** Returns the instances that lookups return, sorted by ID. */
    List<Instance> usable() {
        boolean usesSilent = usesSilent();
        return entries.values().stream()
                .map(Entry::result)
                .filter(instance -> instance != null && (usesSilent || !instance.isSilent()))
                .toList();
    }
}
