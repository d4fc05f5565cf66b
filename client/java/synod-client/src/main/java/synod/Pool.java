package synod;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * An immutable set of instances, sorted by ID. It is a binary tree whose nodes have the total weight below them, so that both
 * a change and a pick by weight take logarithmic time.
 */
final class Pool {
    static final Pool EMPTY = new Pool(null, null, null, 0, 0);

    final int size;
    final long weight;

    private final Pool left;
    private final Instance instance;
    private final Pool right;

    private Pool(Pool left, Instance instance, Pool right, int size, long weight) {
        this.left = left;
        this.instance = instance;
        this.right = right;
        this.size = size;
        this.weight = weight;
    }

    static Pool of(List<Instance> sorted) {
        return of(sorted, 0, sorted.size());
    }

    private static Pool of(List<Instance> sorted, int start, int end) {
        int middle = (start + end) / 2;
        return start == end ? EMPTY : join(of(sorted, start, middle), sorted.get(middle), of(sorted, middle + 1, end));
    }

    /** Rebuilds the tree if one side has over three times the instances of the other, as a scapegoat tree does. */
    private static Pool join(Pool left, Instance instance, Pool right) {
        long weight = left.weight + instance.weight() + right.weight;
        Pool pool = new Pool(left, instance, right, left.size + 1 + right.size, weight);
        return left.size > 3 * right.size + 3 || right.size > 3 * left.size + 3 ? of(pool.instances()) : pool;
    }

    List<Instance> instances() {
        List<Instance> instances = new ArrayList<>(size);
        addTo(instances);
        return Collections.unmodifiableList(instances);
    }

    private void addTo(List<Instance> instances) {
        for (Pool rest = this; rest != EMPTY; rest = rest.right) {
            rest.left.addTo(instances);
            instances.add(rest.instance);
        }
    }

    /** Returns the instance at a point below the pool's weight, where each instance covers a range of its own weight. */
    Instance at(long point) {
        long end = weight - right.weight;
        return point < left.weight ? left.at(point) : point < end ? instance : right.at(point - end);
    }

    /** Returns a pool that has this instance under an ID, or none if it is null. It returns this pool if nothing changes. */
    Pool with(String id, Instance next) {
        if (this == EMPTY) {
            return next == null ? EMPTY : join(EMPTY, next, EMPTY);
        }
        int order = id.compareTo(instance.id());
        if (order != 0) {
            return order < 0
                    ? replace(left.with(id, next), instance, right)
                    : replace(left, instance, right.with(id, next));
        }
        if (next != null) {
            return replace(left, next, right);
        }
        if (right == EMPTY) {
            return left;
        }
        Instance successor = right.at(0);
        return join(left, successor, right.with(successor.id(), null));
    }

    private Pool replace(Pool before, Instance middle, Pool after) {
        return before == left && middle == instance && after == right ? this : join(before, middle, after);
    }
}
