package synod.spring;

import static org.springframework.util.StringUtils.hasText;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.springframework.boot.context.properties.bind.DefaultValue;
import synod.Config;

/** The part of SynodProperties that configures a client. An import binds it alone: the rest may refer to imported values. */
record Connection(
        @DefaultValue List<String> endpoints,
        String credentials,
        String token,
        String site,
        @DefaultValue(Connection.SESSION_TIMEOUT) Duration sessionTimeout) {
    static final String SESSION_TIMEOUT = "10s";

    static Connection of(SynodProperties all) {
        return new Connection(all.endpoints(), all.credentials(), all.token(), all.site(), all.sessionTimeout());
    }

    Config config() {
        Config config = Config.defaults().withSessionTimeout(sessionTimeout);
        if (!endpoints.isEmpty()) {
            config = config.withEndpoints(endpoints.toArray(String[]::new));
        }
        // Spring also binds the variable to this property. Only a file from elsewhere disables the other variables.
        if (hasText(credentials) && !credentials.equals(System.getenv("SYNOD_CREDENTIALS"))) {
            config = config.withCredentials(Path.of(credentials));
        }
        if (hasText(token)) {
            config = config.withToken(token);
        }
        return hasText(site) ? config.withSite(site) : config;
    }

    /** Omits the token. */
    @Override
    public String toString() {
        return "Connection[endpoints=" + endpoints + ", credentials=" + credentials + "]";
    }
}
