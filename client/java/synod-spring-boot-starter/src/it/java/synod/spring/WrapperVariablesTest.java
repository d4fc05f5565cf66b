package synod.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.core.env.StandardEnvironment;

class WrapperVariablesTest {
    static class Empty {}

    /** Returns the endpoints and the credentials of an application that has its own. */
    private static String connectionWith(Map<String, Object> variables) {
        var environment = new StandardEnvironment() {
            @Override
            public Map<String, Object> getSystemEnvironment() {
                return variables;
            }
        };
        try (var _ = new SpringApplicationBuilder(Empty.class)
                .web(WebApplicationType.NONE)
                .environment(environment)
                .properties("synod.endpoints=own:1", "synod.credentials=own")
                .run()) {
            return environment.resolvePlaceholders("${synod.endpoints} ${synod.credentials}");
        }
    }

    @Test
    void aWrappersVariablesYieldToTheApplicationsProperties() {
        assertEquals(
                "own:1 own",
                connectionWith(Map.of(
                        "SYNOD_ENDPOINTS", "a:1",
                        "SYNOD_CREDENTIALS", "admin",
                        "SYNOD_INHERITED", "a:1 admin",
                        "SYNOD_INHERITED_FILE", "admin")));
    }

    @Test
    void aUsersVariablesOverrideThem() {
        assertEquals(
                "b:1 shop",
                connectionWith(Map.of(
                        "SYNOD_ENDPOINTS", "b:1",
                        "SYNOD_CREDENTIALS", "shop",
                        "SYNOD_INHERITED", "a:1 admin",
                        "SYNOD_INHERITED_FILE", "admin")));
    }
}
