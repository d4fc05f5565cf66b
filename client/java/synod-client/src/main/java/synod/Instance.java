package synod;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * One provider of a service. To register one, begin with {@link #onPort}.
 *
 * @param id unique in the service; ADDRESS-PORT if it is empty
 * @param address a host name or IP address; this host's towards the ensemble if it is empty or a wildcard
 * @param weight its share of the traffic, from 1 to 65535
 * @param tags at most 64 in a registration
 * @param metadata at most 64 entries
 * @param isSilent in results: its session has expired or its checks get no answer, so it may be dead
 */
public record Instance(
        String id,
        String address,
        int port,
        Health health,
        int weight,
        String zone,
        String version,
        List<String> tags,
        Map<String, String> metadata,
        boolean isSilent) {
    static final int DEFAULT_WEIGHT = 100;
    static final int MAX_LIST = 64;

    /** Copies the collections, and refuses null. */
    public Instance {
        Stream.of(id, address, health, zone, version).forEach(Objects::requireNonNull);
        tags = List.copyOf(tags);
        metadata = Map.copyOf(metadata);
    }

    /** Returns a passing instance with the weight 100, and with the default ID and address. */
    public static Instance onPort(int port) {
        return new Instance("", "", port, Health.PASSING, DEFAULT_WEIGHT, "", "", List.of(), Map.of(), false);
    }

    /** Returns a copy with this ID. */
    public Instance withId(String value) {
        return new Instance(value, address, port, health, weight, zone, version, tags, metadata, isSilent);
    }

    /** Returns a copy with this host name or IP address. */
    public Instance withAddress(String value) {
        return new Instance(id, value, port, health, weight, zone, version, tags, metadata, isSilent);
    }

    /** Returns a copy with this port. */
    public Instance withPort(int value) {
        return new Instance(id, address, value, health, weight, zone, version, tags, metadata, isSilent);
    }

    /** Returns a copy with this health. */
    public Instance withHealth(Health value) {
        return new Instance(id, address, port, value, weight, zone, version, tags, metadata, isSilent);
    }

    /** Returns a copy with this share of the traffic. */
    public Instance withWeight(int value) {
        return new Instance(id, address, port, health, value, zone, version, tags, metadata, isSilent);
    }

    /** Returns a copy in this zone. */
    public Instance withZone(String value) {
        return new Instance(id, address, port, health, weight, value, version, tags, metadata, isSilent);
    }

    /** Returns a copy with this version of the service's program. */
    public Instance withVersion(String value) {
        return new Instance(id, address, port, health, weight, zone, value, tags, metadata, isSilent);
    }

    /** Returns a copy with these tags instead of its own. */
    public Instance withTags(String... values) {
        return new Instance(id, address, port, health, weight, zone, version, List.of(values), metadata, isSilent);
    }

    /** Returns a copy with this metadata instead of its own. */
    public Instance withMetadata(Map<String, String> values) {
        return new Instance(id, address, port, health, weight, zone, version, tags, values, isSilent);
    }

    /** Returns HOST:PORT, with an IPv6 address in brackets. */
    public String hostPort() {
        return endpoint().toString();
    }

    Instance asSilent() {
        return new Instance(id, address, port, health, weight, zone, version, tags, metadata, true);
    }

    Endpoint endpoint() {
        return new Endpoint(address, port);
    }

    boolean lacksAddress() {
        return address.isEmpty() || Endpoint.wildcard(address) != null;
    }

    /** Fills in an empty ID as a registration does. That needs an address other than a wildcard. */
    public Instance withDefaultId() {
        if (lacksAddress()) {
            return this;
        }
        String host = address.replaceAll("[^A-Za-z0-9._-]", "-").replaceFirst("^[._-]+", "");
        String suffix = "-" + port;
        return id.isEmpty() ? withId(Text.cut(host, Text.MAX_NAME - suffix.length()) + suffix) : this;
    }

    /** Throws BAD_ARGUMENT if it cannot be registered. */
    void validate() {
        validateFields();
        ErrorCode.BAD_ARGUMENT.require(Text.isName(id), "the ID must have " + Text.NAME_RULE);
        ErrorCode.BAD_ARGUMENT.require(tags.size() <= MAX_LIST, "a registration has at most 64 tags");
    }

    /** Checks what also holds for the instances of other protocols. */
    void validateFields() {
        ErrorCode.BAD_ARGUMENT.require(
                Endpoint.isHost(address) && !lacksAddress(),
                "the address must be a host name or IP address, without port or brackets");
        ErrorCode.BAD_ARGUMENT.require(
                port >= 1 && port <= 65535 && weight >= 1 && weight <= 65535,
                "the port and the weight must be between 1 and 65535");
        ErrorCode.BAD_ARGUMENT.require(
                Text.isPrintable(zone) && Text.isPrintable(version), "the zone and the version must be printable");
        ErrorCode.BAD_ARGUMENT.require(metadata.size() <= MAX_LIST, "an instance has at most 64 metadata entries");
        ErrorCode.BAD_ARGUMENT.require(
                Stream.concat(tags.stream(), metadata.keySet().stream()).allMatch(Text::isTag),
                "a tag or a metadata key must be printable and not empty");
        ErrorCode.BAD_ARGUMENT.require(
                metadata.values().stream().allMatch(text -> Text.isEncodable(text) && text.indexOf(0) < 0),
                "a metadata value must be valid Unicode without NUL");
    }
}
