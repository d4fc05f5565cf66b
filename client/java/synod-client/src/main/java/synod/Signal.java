package synod;

import java.util.LinkedHashSet;
import java.util.Set;

/** Makes the steps that wait for a condition test it again. */
final class Signal {
    final Set<Runnable> waiters = new LinkedHashSet<>();
    private final Core core;

    Signal(Core core) {
        this.core = core;
    }

    void fire() {
        waiters.forEach(core::later);
    }
}
