package synod.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.spring.ConfigTest.captureLog;
import static synod.spring.StarterTest.start;
import static synod.spring.StarterTest.until;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.cloud.context.encrypt.EncryptorFactory;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.util.Assert;
import synod.Condition;
import synod.Op;
import synod.SynodClient;
import synod.Txn;
import synod.WriteOption;
import synod.spring.ConfigTest.Configured;
import synod.spring.ConfigTest.Database;
import synod.spring.ConfigTest.Pool;

/** How updates of imports take effect, and the switches for that. Needs the same ensemble as StarterTest. */
class RefreshTest {
    private static final String SHOP = "/refreshed/shop";
    private static final String COMMON = "/refreshed/common";
    private static final String IMPORT = "spring.config.import=synod:" + SHOP;

    private final SynodClient admin = SynodClient.connect();

    static class Listening extends Configured {
        final AtomicReference<Error> nextError = new AtomicReference<>();

        @EventListener(EnvironmentChangeEvent.class)
        void throwOnce() {
            Error error = nextError.getAndSet(null);
            if (error != null) {
                Thread.currentThread().interrupt();
                throw error;
            }
        }
    }

    static class Logged extends Configured {
        @Bean
        StringBuffer log() {
            return captureLog();
        }
    }

    /** Uses the Database whenever a Probe is bound, as a request could while an update is being tested. */
    @EnableConfigurationProperties(Probe.class)
    static class Probed extends Logged {}

    @ConfigurationProperties("probe")
    static class Probe {
        static volatile Runnable onBind = () -> {};

        public void setValue(int value) {
            onBind.run();
            Assert.isTrue(value > 0, "not positive");
        }
    }

    @AfterEach
    void cleanUp() {
        admin.delete("/refreshed", WriteOption.recursive());
        admin.close();
    }

    private void put(String path, String value) {
        admin.put(path, value.getBytes(UTF_8), WriteOption.parents());
    }

    private static String cipher(String text) {
        return "'{cipher}" + new EncryptorFactory().create("k3y").encrypt(text) + "'";
    }

    private static List<Double> currentGauges(ConfigurableApplicationContext context) {
        return context.getBean(MeterRegistry.class).find("synod.config.current").gauges().stream()
                .map(Gauge::value)
                .sorted()
                .toList();
    }

    private static void awaitAddress(ConfigurableApplicationContext context, String address) {
        until(() -> context.getBean(Database.class).address().equals(address));
    }

    @Test
    void encryptedValuesAreReplacedAddedRejectedAndRemoved() {
        put(SHOP, "db.host: " + cipher("first"));
        try (ConfigurableApplicationContext context = start(Logged.class, IMPORT, "encrypt.key=k3y")) {
            StringBuffer log = context.getBean(StringBuffer.class);
            awaitAddress(context, "first:0");
            put(SHOP, "db.host: " + cipher("second") + "\npool.size: " + cipher("7"));
            awaitAddress(context, "second:0");
            assertEquals(7, context.getBean(Pool.class).size);

            put(SHOP, "db.host: '{cipher}00'");
            until(() -> log.toString().contains("has failed with"));
            assertEquals(List.of(0.0), currentGauges(context));
            put(SHOP, "db.host: " + cipher("third") + "\npool.size: " + cipher("hunter2"));
            until(() -> log.toString().contains("rejects a value"));
            until(() -> context.getEnvironment().getProperty("db.host").equals("second"));
            until(() -> context.getBean(Pool.class).size == 7);

            put(SHOP, "db.host: plain");
            awaitAddress(context, "plain:0");
            assertNull(context.getEnvironment().getProperty("pool.size"));
            assertFalse(log.toString().contains("hunter2"), log.toString());
        }
    }

    @Test
    void noBeanKeepsADecryptedValueOfARejectedUpdate() {
        put(SHOP, "db.host: " + cipher("good"));
        try (ConfigurableApplicationContext context = start(Probed.class, IMPORT, "encrypt.key=k3y")) {
            Probe.onBind = context.getBean(Database.class)::address;
            put(SHOP, "probe.value: 0\ndb.host: " + cipher("rejected"));
            until(() -> context.getBean(StringBuffer.class).toString().contains("rejects a value"));
            awaitAddress(context, "good:0");
        }
    }

    @Test
    void importsThatReferToEachOtherChangeTogetherAndABadOneHoldsUpNoOther() {
        put(COMMON, "");
        put(SHOP, "pool.size: 1");
        try (ConfigurableApplicationContext context = start(Logged.class, IMPORT + ",synod:" + COMMON)) {
            Pool pool = context.getBean(Pool.class);
            for (int size : new int[] {2, 3, 4}) { // either half alone leaves a placeholder without a target
                admin.txn(Txn.when(Condition.missing(SHOP + "/none"))
                        .then(
                                Op.put(SHOP, ("pool.size: ${sizes.of" + size + "}").getBytes(UTF_8)),
                                Op.put(COMMON, ("sizes.of" + size + ": " + size).getBytes(UTF_8))));
                until(() -> pool.size == size && currentGauges(context).equals(List.of(1.0, 1.0)));
            }

            put(SHOP, "pool.size: ${sizes.late}");
            until(() -> context.getBean(StringBuffer.class).toString().contains("rejects a value"));
            put(COMMON, "sizes.of4: 4\ndb.host: other");
            awaitAddress(context, "other:0");
            until(() -> currentGauges(context).equals(List.of(0.0, 1.0)));
            put(COMMON, "sizes.late: 5");
            until(() -> pool.size == 5 && currentGauges(context).equals(List.of(1.0, 1.0)));
        }
    }

    @Test
    void anUpdateIsRetriedAfterAListenerHasThrownAnError() {
        put(SHOP, "db.host: first");
        try (ConfigurableApplicationContext context = start(Listening.class, IMPORT)) {
            AtomicReference<Error> nextError = context.getBean(Listening.class).nextError;
            nextError.set(new NoClassDefFoundError());
            put(SHOP, "db.host: second");
            until(() -> nextError.get() == null && currentGauges(context).equals(List.of(1.0)));
            awaitAddress(context, "second:0");
        }
    }

    @Test
    void withoutRefreshTheValuesStayAndAreReportedAsOutOfDate() {
        put(SHOP, "db.host: first");
        try (ConfigurableApplicationContext frozen =
                        start(StarterTest.Worker.class, IMPORT, "spring.cloud.refresh.enabled=false");
                ConfigurableApplicationContext control = start(Configured.class, IMPORT)) {
            until(() -> currentGauges(frozen).equals(List.of(1.0)));
            put(SHOP, "db.host: second");
            awaitAddress(control, "second:0");
            until(() -> currentGauges(frozen).equals(List.of(0.0)));
            assertEquals("first", frozen.getEnvironment().getProperty("db.host"));
        }
    }

    @Test
    void aPropertyTurnsImportsOff() {
        put(SHOP, "db.host: imported");
        try (ConfigurableApplicationContext context =
                start(Configured.class, IMPORT + ",synod:/refreshed/missing", "synod.config.enabled=false")) {
            assertNull(context.getEnvironment().getProperty("db.host"));
            assertEquals(List.of(), currentGauges(context));
        }
    }

    /** Spring Cloud's refresh does not know such a source, which is also where a test's inline properties are. */
    @Test
    void anImportThatACustomSourceNamesIsFollowed() {
        put(SHOP, "db.host: first");
        StandardEnvironment environment = new StandardEnvironment();
        environment
                .getPropertySources()
                .addFirst(new MapPropertySource("inline", Map.of("spring.config.import", "synod:" + SHOP)));
        try (ConfigurableApplicationContext context = new SpringApplicationBuilder(Configured.class)
                .web(WebApplicationType.NONE)
                .environment(environment)
                .run(
                        "--spring.main.banner-mode=off",
                        "--logging.level.root=warn",
                        "--spring.application.name=shop",
                        "--synod.session-timeout=1m")) {
            awaitAddress(context, "first:0");
            put(SHOP, "db.host: second");
            awaitAddress(context, "second:0");
        }
    }

    @Test
    void settingsThatComeTooLateForTheImportFailTheStart(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("application.properties");
        String location = "spring.config.location=" + directory + "/";
        put(SHOP, "");
        Files.writeString(file, IMPORT);
        Files.writeString(directory.resolve("application-prod.properties"), "synod.endpoints=127.0.0.1:1");
        start(Configured.class, location, "spring.profiles.active=other").close();
        Throwable failure = assertThrows(
                RuntimeException.class, () -> start(Configured.class, location, "spring.profiles.active=prod"));
        assertTrue(failure.getMessage().contains("was loaded with other values"), failure.getMessage());

        Files.writeString(file, "spring.config.import=optional:synod:/refreshed/absent");
        start(Configured.class, location, "spring.profiles.active=prod").close();
    }
}
