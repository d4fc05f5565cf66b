package synod;

import java.util.Locale;

/** The state of an instance, from best to worst. Only PASSING and WARNING instances receive traffic. */
public enum Health {
    PASSING,
    WARNING,
    STARTING,
    CRITICAL,
    DRAINING;

    final String text = name().toLowerCase(Locale.ROOT);

    boolean takesTraffic() {
        return this == PASSING || this == WARNING;
    }
}
