package synod.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static synod.spring.StarterTest.start;
import static synod.spring.StarterTest.until;

import io.micrometer.core.instrument.MeterRegistry;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import synod.Candidate;
import synod.Instance;
import synod.Lock;
import synod.SynodClient;

/** Needs the same ensemble as StarterTest. */
class MetricsTest {
    private static final String ELECTION = "/metered";

    @EnableAutoConfiguration
    static class Metered {
        /** It may record metrics of its own. */
        @Bean
        Candidate mailer(SynodClient client, MeterRegistry registry) {
            return client.lead(ELECTION, null, term -> new CountDownLatch(1).await());
        }
    }

    private static double gauge(MeterRegistry registry, String name, String... tags) {
        return registry.get(name).tags(tags).gauge().value();
    }

    @Test
    void metersFollowTheClientItsCandidatesAndItsServices() {
        try (SynodClient admin = SynodClient.connect()) {
            Lock rival = admin.lock(ELECTION);
            try (ConfigurableApplicationContext context =
                    start(Metered.class, "synod.registration.service=metered", "synod.registration.port=1")) {
                MeterRegistry registry = context.getBean(MeterRegistry.class);
                until(() -> gauge(registry, "synod.connected") == 1 && gauge(registry, "synod.registered") == 1);
                assertEquals(0, gauge(registry, "synod.leading", "candidate", "mailer"));
                rival.close();
                until(() -> gauge(registry, "synod.leading", "candidate", "mailer") == 1);
                admin.delete(admin.list(ELECTION).children().get(0).path());
                until(() -> registry.get("synod.locks.lost").functionCounter().count() == 1);
                assertEquals(
                        0,
                        registry.get("synod.sessions.ended").functionCounter().count());

                context.getBean(DiscoveryClient.class).getInstances("metered");
                admin.register("metered", Instance.onPort(2));
                until(() -> registry.find("synod.instances").gauge() != null
                        && gauge(registry, "synod.instances", "service", "metered") == 2);
                admin.delete("/services/metered/"
                        + context.getBean(OwnInstance.class).getInstanceId());
                until(() -> gauge(registry, "synod.registered") == 0);
            }
        }
    }
}
