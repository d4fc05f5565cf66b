package synod.spring;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The properties below "synod". Connection settings that are not set come from the SYNOD_* variables or the credentials
 * file.
 *
 * @param endpoints Addresses of some members, as HOST or HOST:PORT.
 * @param credentials Path of a credentials file from "synod init" or "synod cert issue".
 * @param token Login token, which replaces the login of the credentials file.
 * @param site Label of the members to prefer.
 * @param sessionTimeout How long the instance stays in lookups after its last contact with the ensemble.
 * @param registration How the application registers itself.
 * @param shedlock Settings of the ShedLock provider.
 */
@ConfigurationProperties("synod")
public record SynodProperties(
        @DefaultValue List<String> endpoints,
        String credentials,
        String token,
        String site,
        @DefaultValue(Connection.SESSION_TIMEOUT) Duration sessionTimeout,
        @DefaultValue Registration registration,
        @DefaultValue Shedlock shedlock) {
    /** Omits the token. */
    @Override
    public String toString() {
        return "SynodProperties[endpoints=" + endpoints + ", credentials=" + credentials + "]";
    }

    /**
     * The properties below "synod.registration".
     *
     * @param enabled Whether to register the application when it is ready.
     * @param service Name of the service. The default is spring.application.name.
     * @param id ID of the instance. The default is ADDRESS-PORT.
     * @param address Address for callers. The default is server.address, or this host's address towards the ensemble.
     * @param port Port for callers. The default is that of the web server.
     * @param weight Share of the traffic, from 1 to 65535.
     * @param zone Zone of the instance, and the default of spring.cloud.loadbalancer.zone.
     * @param tags Tags of the instance.
     * @param metadata Metadata of the instance.
     * @param drainTime How long the application keeps serving after it has left lookups.
     */
    public record Registration(
            @DefaultValue("true") boolean enabled,
            String service,
            String id,
            String address,
            Integer port,
            @DefaultValue("100") int weight,
            String zone,
            @DefaultValue List<String> tags,
            @DefaultValue Map<String, String> metadata,
            @DefaultValue("5s") Duration drainTime) {}

    /**
     * The properties below "synod.shedlock".
     *
     * @param path Parent node of the locks. The default is /shedlock/ followed by spring.application.name.
     */
    public record Shedlock(String path) {}
}
