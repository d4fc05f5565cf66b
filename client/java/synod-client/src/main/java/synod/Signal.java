package synod;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Makes the steps that wait for a condition test it again. */
final class Signal {
    /** The test of each step that waits. */
    final Map<Step<?>, Runnable> waiters = new LinkedHashMap<>();

    private final Core core;
    private boolean isFired;

    Signal(Core core) {
        this.core = core;
    }

    /** Any number of calls in one change of state cause one test. */
    void fire() {
        if (!isFired && !waiters.isEmpty()) {
            core.later(() -> {
                isFired = false;
                List.copyOf(waiters.keySet()).forEach(this::test);
            });
            isFired = true; // last, so that a lack of memory cannot silence it for good
        }
    }

    void test(Step<?> step) {
        waiters.getOrDefault(step, () -> {}).run();
    }
}
