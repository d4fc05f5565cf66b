package synod;

import java.util.Locale;

/** The state of an instance, from best to worst. Only PASSING and WARNING instances receive traffic. */
public enum Health {
    /** It is healthy, and gets traffic. */
    PASSING,
    /** It has a problem, but still gets traffic. */
    WARNING,
    /** It is not ready yet, and gets no traffic. */
    STARTING,
    /** It has failed, and gets no traffic until it recovers. */
    CRITICAL,
    /** It finishes its requests, and gets no new ones. */
    DRAINING;

    final String text = name().toLowerCase(Locale.ROOT);

    boolean takesTraffic() {
        return this == PASSING || this == WARNING;
    }
}
