package synod.spring;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import synod.Check;

/** Actuator's health group "readiness", whose types differ between versions of Spring Boot. */
interface ReadinessGroup {
    String NAME = "readiness";

    /** Returns the HTTP status that a probe of the group would get. */
    int probe();

    /** Returns a check that fails when such a probe would, except during a shutdown, which always fails it. */
    default Check asCheck(BooleanSupplier isRunning) {
        return Check.of(() -> {
                    int status = probe();
                    if (status >= 400 && isRunning.getAsBoolean()) {
                        throw new IllegalStateException("Actuator's readiness group reports HTTP " + status);
                    }
                })
                .withInterval(Duration.ofSeconds(2))
                .withTimeout(Duration.ofSeconds(5))
                .withFall(2);
    }
}
