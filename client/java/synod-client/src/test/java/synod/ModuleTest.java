package synod;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.module.ModuleFinder;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The library on the module path. The compiler checks that its descriptor is complete. */
class ModuleTest {
    @Test
    void theModuleRequiresItsDependencies() throws URISyntaxException {
        Path library = Path.of(SynodClient.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        Set<String> required = ModuleFinder.of(library).find("synod").orElseThrow().descriptor().requires().stream()
                .map(module -> module.name())
                .collect(Collectors.toSet());
        assertTrue(required.containsAll(Set.of("java.net.http", "msgpack.core")), required::toString);
    }
}
