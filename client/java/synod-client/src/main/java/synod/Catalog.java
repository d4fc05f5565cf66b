package synod;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The local copy of one service. Its work for a change does not depend on the other instances. It runs the application's
 * filter, so it is used without the lock, by one thread at a time.
 */
final class Catalog {
    private static final long DEFAULT_BRAKE = 50;
    private static final long MIN_SUSPECTS = 3;

    /** How an entry counts in the decision whether to use the silent instances. */
    private enum Role {
        UNHEALTHY,
        HEALTHY,
        PROTECTED,
        SUSPECT
    }

    /** Classified once, when its node changes. The result is null unless the instance takes traffic and matches. */
    private record Entry(InstanceRecord stored, Role role, Instance result) {}

    /** The stat of the service's node, or null. */
    Stat service;
    /** That node has changed, and a change has no stat. */
    boolean needsStat;
    /** A state does not remove the instances that it lacks. */
    boolean keepsMissing;

    private final Threads threads;
    private final String path;
    private final Predicate<Instance> filter;
    private final Map<String, Entry> entries = new HashMap<>();
    private final Map<Role, Integer> counts = new HashMap<>();
    /** The IDs of the silent results. */
    private final Set<String> silent = new TreeSet<>();
    /** The IDs that have changed since the latest call of {@link #usable}. */
    private final Set<String> changed = new TreeSet<>();
    /** The result of that call, and whether it includes the silent instances. */
    private Targets targets;

    private boolean hasSilent;

    Catalog(Threads threads, String path, Predicate<Instance> filter, String zone) {
        this.threads = threads;
        this.path = path;
        this.filter = filter;
        targets = Targets.of(List.of(), zone);
    }

    void apply(Event event) {
        if (event.isState() && !keepsMissing) {
            entries.clear();
            counts.clear();
            silent.clear();
            targets = Targets.of(List.of(), targets.zone);
        }
        if (event.isState()) {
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
            remove(id);
        } else if (change.kind() == Change.Kind.MODIFIED && hasExpired && old != null) {
            put(id, old.stored, true);
        } else if (change.kind() == Change.Kind.CREATED || change.kind() == Change.Kind.MODIFIED) {
            put(
                    id,
                    InstanceRecord.decode(id, change.data()),
                    hasExpired || old != null && old.role == Role.SUSPECT && change.owner() == 0);
        }
    }

    private void remove(String id) {
        Entry old = entries.remove(id);
        if (old != null) {
            counts.merge(old.role, -1, Integer::sum);
            silent.remove(id);
        }
        changed.add(id);
    }

    private void put(String id, InstanceRecord stored, boolean isSuspect) {
        remove(id);
        if (stored.isDormant) {
            return;
        }
        Role role = isSuspect
                ? Role.SUSPECT
                : !stored.takesTraffic() ? Role.UNHEALTHY : stored.isProtected ? Role.PROTECTED : Role.HEALTHY;
        Instance result =
                !stored.takesTraffic() ? null : role == Role.HEALTHY ? stored.instance : stored.instance.asSilent();
        entries.put(id, new Entry(stored, role, result != null && matches(result) ? result : null));
        counts.merge(role, 1, Integer::sum);
        if (result != null && result.isSilent()) {
            silent.add(id);
        }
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
        long suspects = counts.getOrDefault(Role.SUSPECT, 0);
        boolean isExplicit = service != null
                && service.kind() == Stat.Kind.SERVICE
                && (service.mode() != DEFAULT_BRAKE || !service.ttl().isZero());
        return counts.getOrDefault(Role.HEALTHY, 0) == 0
                || isExplicit
                        && (counts.getOrDefault(Role.PROTECTED, 0) > 0
                                || suspects >= MIN_SUSPECTS && suspects * 100 > entries.size() * service.mode());
    }

    /** Returns the instances that lookups return. */
    Targets usable() {
        if (hasSilent != usesSilent()) {
            hasSilent = !hasSilent;
            changed.addAll(silent);
        }
        if (targets.isEmpty()) { // as after a load
            targets = Targets.of(
                    changed.stream().map(this::lookUp).filter(Objects::nonNull).toList(), targets.zone);
        } else {
            changed.forEach(id -> targets = targets.with(id, lookUp(id)));
        }
        changed.clear();
        return targets;
    }

    /** Returns null unless the instance is usable. */
    private Instance lookUp(String id) {
        Entry entry = entries.get(id);
        return entry == null || entry.result == null || entry.result.isSilent() && !hasSilent ? null : entry.result;
    }
}
