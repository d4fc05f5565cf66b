package synod.spring;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;
import synod.Registration;
import synod.SynodClient;
import synod.SynodException;

/** Describes the connection, the registration and the resolvers without a request. The latter two may be null. */
record HealthReport(SynodClient client, Registrar registrar, Discovery discovery) {
    /** Passes the status and the details to a function that creates Actuator's type. */
    <T> T build(BiFunction<String, Map<String, Object>, T> health) {
        SynodClient.Status status = client.status();
        Optional<Registration> registration = Optional.ofNullable(registrar).map(Registrar::registration);
        Optional<SynodException> problem = status.problem()
                .or(() -> registration.flatMap(Registration::problem))
                .or(() -> Optional.ofNullable(discovery).flatMap(Discovery::problem));

        Map<String, Object> details = new LinkedHashMap<>();
        details.put("endpoint", status.endpoint());
        registration.ifPresent(own -> details.put("registration", own.state().name()));
        problem.ifPresent(error -> details.put("problem", error.getMessage()));
        return health.apply(problem.isEmpty() && !status.endpoint().isEmpty() ? "UP" : "DOWN", details);
    }
}
