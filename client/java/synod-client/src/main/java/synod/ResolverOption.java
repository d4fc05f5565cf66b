package synod;

import java.util.Objects;
import java.util.function.Predicate;

/** Modifies {@link SynodClient#resolve}. */
public final class ResolverOption {
    private static final ResolverOption IN_BACKGROUND = new ResolverOption(instance -> true, "");

    final Predicate<Instance> filter;
    final String zone;

    private ResolverOption(Predicate<Instance> filter, String zone) {
        this.filter = Objects.requireNonNull(filter);
        this.zone = Objects.requireNonNull(zone);
    }

    /** Keeps only the usable instances that match. The result must depend only on the instance. An exception means no. */
    public static ResolverOption filter(Predicate<Instance> matches) {
        return new ResolverOption(matches, "");
    }

    /** Keeps only the instances that have this tag. */
    public static ResolverOption tag(String tag) {
        return filter(instance -> instance.tags().contains(tag));
    }

    /**
     * Picks among the instances of this zone that the resolver does not avoid, and among all if there are none. An empty
     * zone means no preference.
     */
    public static ResolverOption preferZone(String zone) {
        return new ResolverOption(instance -> true, zone);
    }

    /** Returns without waiting for the ensemble. {@link Resolver#problem} reports what happens next. */
    public static ResolverOption inBackground() {
        return IN_BACKGROUND;
    }
}
