package synod;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The JSON data of an instance's node. */
final class InstanceRecord {
    /** The members of the field "sharing": see "Several processes, one instance" in docs/internals/protocol.md. */
    enum Sharing {
        EXPECTED,
        STANDBY,
        LEAVING,
        OWN_DRAIN;

        final String key = name().toLowerCase(Locale.ROOT);
    }

    private static final Set<String> UNIQUE_FIELDS =
            Set.of("address", "port", "state", "weight", "zone", "version", "tags", "metadata");

    /** Null for a malformed record. */
    Instance instance;

    String maintenance = "";
    final Set<Sharing> sharing = EnumSet.noneOf(Sharing.class);

    /** Only written: what the end of an operator's drain restores, or null. */
    Health undrained;
    /** Only written: the field "failed_checks". */
    final List<Map<String, Object>> failures = new ArrayList<>();

    /** A check gets no answer, and mass-expiry protection keeps the instance. */
    boolean isProtected;
    /** The leader has merged its host's health into the state. */
    boolean hasHostCheck;
    /** It is deregistered until its check passes again. */
    boolean isDormant;

    InstanceRecord(Instance instance) {
        this.instance = instance;
    }

    /** Returns null for a malformed record. */
    Health health() {
        return instance == null ? null : instance.health();
    }

    boolean takesTraffic() {
        return instance != null && instance.health().takesTraffic();
    }

    boolean has(Sharing flag) {
        return sharing.contains(flag);
    }

    Map<String, Object> encodeSharing() {
        Map<String, Object> flags = new LinkedHashMap<>();
        sharing.forEach(flag -> flags.put(flag.key, true));
        return flags;
    }

    byte[] encode() {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("address", instance.address());
        fields.put("port", instance.port());
        fields.put("state", instance.health().text);
        fields.put("weight", instance.weight());
        fields.put("zone", instance.zone());
        fields.put("version", instance.version());
        fields.put("tags", instance.tags());
        fields.put("metadata", new TreeMap<>(instance.metadata()));
        fields.put("maintenance", maintenance);
        fields.put("undrained_state", undrained == null ? "" : undrained.text);
        fields.put("failed_checks", failures);
        fields.put("sharing", encodeSharing());
        fields.values().removeAll(List.of("", List.of(), Map.of()));
        return Json.encode(fields);
    }

    static InstanceRecord decode(String id, byte[] data) {
        try {
            Json.Members fields = Json.parseObject(data);
            InstanceRecord record = new InstanceRecord(readCurator(readInstance(id, fields), fields));
            record.instance.validateFields();
            require(Text.isName(id) || fields.get("consul") instanceof Map || isOfCurator(fields));
            record.maintenance = fields.get("maintenance") instanceof String text ? text : "";
            Stream.of(Sharing.values())
                    .filter(flag -> isTrue(object(fields.get("sharing")).get(flag.key)))
                    .forEach(record.sharing::add);
            if (fields.get("checks") instanceof List<?> checks) {
                checks.forEach(check -> record.readCheck(object(check)));
            }
            return record;
        } catch (IOException | SynodException e) {
            return new InstanceRecord(null);
        }
    }

    private static Instance readInstance(String id, Json.Members fields) {
        require(Collections.disjoint(fields.repeated, UNIQUE_FIELDS));
        String state = typed(fields.get("state"), String.class, Health.PASSING.text);
        Health health = Stream.of(Health.values())
                .filter(each -> each.text.equals(state))
                .findAny()
                .orElseThrow(ErrorCode.BAD_ARGUMENT::error);
        Json.Members entries = typed(fields.get("metadata"), Json.Members.class, new Json.Members());
        require(entries.repeated.isEmpty());
        Map<String, String> metadata = new HashMap<>();
        entries.forEach((key, value) -> metadata.put(key, typed(value, String.class, null)));
        return new Instance(
                id,
                typed(fields.get("address"), String.class, null),
                smallNumber(fields.get("port")),
                health,
                fields.get("weight") == null ? Instance.DEFAULT_WEIGHT : smallNumber(fields.get("weight")),
                typed(fields.get("zone"), String.class, ""),
                typed(fields.get("version"), String.class, ""),
                readTags(fields),
                metadata,
                false);
    }

    private static List<String> readTags(Map<String, Object> fields) {
        List<?> first = typed(fields.get("tags"), List.class, List.of());
        List<?> more = object(fields.get("consul")).get("more_tags") instanceof List<?> list ? list : List.of();
        return Stream.concat(first.stream(), more.stream().filter(Text::isTag))
                .map(tag -> typed(tag, String.class, null))
                .toList();
    }

    private static void require(boolean isWellFormed) {
        if (!isWellFormed) {
            throw ErrorCode.BAD_ARGUMENT.error();
        }
    }

    /** Returns the value, or the default for null. Without a default, the value is required. */
    private static <T> T typed(Object value, Class<T> type, T otherwise) {
        Object result = value == null ? otherwise : value;
        require(type.isInstance(result));
        return type.cast(result);
    }

    private static Map<?, ?> object(Object value) {
        return value instanceof Map<?, ?> members ? members : Map.of();
    }

    private static boolean isTrue(Object value) {
        return Boolean.TRUE.equals(value);
    }

    /** Returns 0 for anything but an integer from 1 to 65535. */
    private static int smallNumber(Object value) {
        double number = value instanceof Json.Numeral numeral ? Double.parseDouble(numeral.text()) : 0;
        return number >= 1 && number <= 65535 && number == Math.rint(number) ? (int) number : 0;
    }

    private void readCheck(Map<?, ?> check) {
        hasHostCheck |= "_host".equals(check.get("id"));
        if (Health.CRITICAL.text.equals(check.get("status"))) {
            isProtected |= isTrue(check.get("protected"));
            isDormant |= isTrue(check.get("dormant")) && !takesTraffic();
        }
    }

    private static boolean isOfCurator(Map<String, Object> fields) {
        return fields.get("serviceType") instanceof String && fields.get("registrationTimeUTC") instanceof Json.Numeral;
    }

    /** Reads the fields of Apache Curator's ServiceInstance. */
    private static Instance readCurator(Instance plain, Map<String, Object> fields) {
        if (!isOfCurator(fields)) {
            return plain;
        }
        Object payload = fields.get("payload");
        Object spring = object(payload).get("metadata");
        int sslPort = smallNumber(fields.get("sslPort"));
        Instance instance = fields.get("port") == null ? plain.withPort(sslPort) : plain;
        boolean isDisabled = Boolean.FALSE.equals(fields.get("enabled"))
                || "OUT_OF_SERVICE".equals(object(spring).get("instance_status"));
        if (fields.get("state") == null && isDisabled) {
            instance = instance.withHealth(Health.DRAINING);
        }
        Map<String, String> metadata =
                new HashMap<>(sslPort == 0 ? Map.of() : Map.of("ssl_port", Integer.toString(sslPort)));
        Map<?, ?> source = spring instanceof Map
                ? object(spring)
                : payload instanceof Map ? object(payload) : Collections.singletonMap("payload", payload);
        source.forEach((key, value) -> {
            boolean isValid = Text.isTag(key) && !key.equals("@class");
            if (isValid && value instanceof String text && metadata.size() < Instance.MAX_LIST) {
                metadata.putIfAbsent((String) key, text);
            }
        });
        return instance.metadata().isEmpty() ? instance.withMetadata(metadata) : instance;
    }
}
