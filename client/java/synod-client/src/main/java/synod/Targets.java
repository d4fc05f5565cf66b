package synod;

import java.util.List;

/** The instances among which a balancer picks. It is immutable. */
final class Targets {
    final Pool all;
    /** Those in the zone. */
    final Pool preferred;
    /** Empty without a preference. */
    final String zone;

    private volatile List<Instance> instances;

    private Targets(Pool all, Pool preferred, String zone) {
        this.all = all;
        this.preferred = preferred;
        this.zone = zone;
    }

    static Targets of(List<Instance> sorted, String zone) {
        List<Instance> near =
                sorted.stream().filter(instance -> isIn(zone, instance)).toList();
        return new Targets(Pool.of(sorted), Pool.of(near), zone);
    }

    private static boolean isIn(String zone, Instance instance) {
        return instance != null && !zone.isEmpty() && instance.zone().equals(zone);
    }

    /** Like {@link Pool#with}. */
    Targets with(String id, Instance instance) {
        return new Targets(all.with(id, instance), preferred.with(id, isIn(zone, instance) ? instance : null), zone);
    }

    Targets without(Instance tried) {
        return with(tried.id(), null);
    }

    boolean isEmpty() {
        return all.size == 0;
    }

    List<Instance> instances() {
        if (instances == null) {
            instances = all.instances();
        }
        return instances;
    }
}
