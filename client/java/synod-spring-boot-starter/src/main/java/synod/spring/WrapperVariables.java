package synod.spring;

import static org.springframework.core.env.StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;

import java.util.HashMap;
import java.util.Map;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.core.Ordered;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/**
 * Hides the variables that a wrapper such as "synod lock" has set from Spring, which would rank them above the application's own
 * properties. The library reads them itself, as its defaults.
 */
final class WrapperVariables implements ApplicationListener<ApplicationEnvironmentPreparedEvent>, Ordered {
    private static final String ENDPOINTS = "SYNOD_ENDPOINTS";
    private static final String CREDENTIALS = "SYNOD_CREDENTIALS";

    @Override
    public void onApplicationEvent(ApplicationEnvironmentPreparedEvent event) {
        MutablePropertySources sources = event.getEnvironment().getPropertySources();
        if (!(sources.get(SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME) instanceof SystemEnvironmentPropertySource source)) {
            return;
        }
        Map<String, Object> variables = new HashMap<>(source.getSource());
        if (variables.get("SYNOD_INHERITED") instanceof String mark
                && mark.startsWith(variables.get(ENDPOINTS) + " ")) {
            variables.remove(ENDPOINTS);
        }
        variables.remove(CREDENTIALS, variables.get("SYNOD_INHERITED_FILE"));
        if (variables.size() < source.getSource().size()) {
            sources.replace(source.getName(), new SystemEnvironmentPropertySource(source.getName(), variables));
        }
    }

    /** Precedes the imports of configuration. */
    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }
}
