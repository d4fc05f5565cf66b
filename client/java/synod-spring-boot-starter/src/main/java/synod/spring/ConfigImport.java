package synod.spring;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.boot.context.config.ConfigDataResource;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.EnumerablePropertySource;
import synod.Snapshot;

/**
 * One location of spring.config.import, and its current values. They are in layers, the weakest first: the document and the
 * nodes at its path, and then those of each profile. Each layer is a property source, so that Boot's rules for overriding
 * lists and differently spelled names apply.
 */
final class ConfigImport extends ConfigDataResource {
    static final String PREFIX = "synod:";
    static final String ENABLED = "synod.config.enabled";

    final String path;
    final boolean isOptional;
    /** Null if the import is turned off. */
    final Connection connection;
    /** Replaced as a whole, so that all layers change at once. */
    volatile List<Map<String, Object>> layers;
    /** Replaces the layers for the thread that is applying an update. */
    final ThreadLocal<List<Map<String, Object>>> candidate = new ThreadLocal<>();

    private final List<String> roots;

    ConfigImport(String path, List<String> profiles, boolean isOptional, Connection connection) {
        super(isOptional);
        this.path = path;
        this.isOptional = isOptional;
        this.connection = connection;
        roots = Stream.concat(
                        Stream.of(path), profiles.stream().map(name -> path + "/" + ConfigParser.PROFILE_MARK + name))
                .toList();
        layers = Collections.nCopies(2 * roots.size(), Map.of());
    }

    /** Returns the layers in a snapshot, or throws an IllegalStateException whose message has no values. */
    List<Map<String, Object>> parse(Snapshot snapshot) {
        if (!isOptional && snapshot.get(path).isEmpty()) {
            throw new IllegalStateException("there is no node " + path + ": create it, or import optional:" + this);
        }
        List<Map<String, Object>> parsed = new ArrayList<>();
        for (String root : roots) {
            parsed.add(snapshot.get(root).map(ConfigParser::document).orElse(Map.of()));
            parsed.add(ConfigParser.nodes(snapshot, root));
        }
        return parsed;
    }

    /** Refuses values that were loaded with settings that a source that Boot reads later has replaced. */
    void requireSameSettings(Binder settings) {
        Connection later = settings.bindOrCreate("synod", Connection.class);
        boolean isSame = isEnabled(settings)
                && later.endpoints().equals(connection.endpoints())
                && Objects.equals(later.credentials(), connection.credentials());
        if (!isSame && !(isOptional && layers.stream().allMatch(Map::isEmpty))) {
            throw new IllegalStateException(this + " was loaded with other values of synod.endpoints, "
                    + "synod.credentials or " + ENABLED + " than the application has now: set them in the file that "
                    + "has the import or in the environment, because Spring reads a profile's file only afterwards");
        }
    }

    static boolean isEnabled(Binder settings) {
        return settings.bind(ENABLED, Boolean.class).orElse(true);
    }

    List<Layer> propertySources() {
        return IntStream.range(0, layers.size())
                .mapToObj(index -> new Layer(this, index))
                .toList();
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof ConfigImport that && path.equals(that.path);
    }

    @Override
    public int hashCode() {
        return path.hashCode();
    }

    @Override
    public String toString() {
        return PREFIX + path;
    }

    static final class Layer extends EnumerablePropertySource<ConfigImport> {
        private final int index;

        private Layer(ConfigImport source, int index) {
            super(PREFIX + source.roots.get(index / 2) + (index % 2 == 0 ? " (document)" : " (nodes)"), source);
            this.index = index;
        }

        boolean isOfProfile() {
            return index >= 2;
        }

        @Override
        public String[] getPropertyNames() {
            return values().keySet().toArray(String[]::new);
        }

        @Override
        public Object getProperty(String name) {
            return values().get(name);
        }

        private Map<String, Object> values() {
            return Objects.requireNonNullElse(source.candidate.get(), source.layers)
                    .get(index);
        }
    }
}
