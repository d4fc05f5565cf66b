package synod.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static synod.spring.StarterTest.AS_SHOP;
import static synod.spring.StarterTest.start;
import static synod.spring.StarterTest.until;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import synod.Change;
import synod.Health;
import synod.Registration;
import synod.SynodClient;
import synod.Watch;

/** Needs the same ensemble as StarterTest. */
class ShutdownTest {
    /** Its scheduler is older than the client, so Spring alone would destroy it later. */
    @EnableAutoConfiguration
    static class Jobs {
        @Bean
        ThreadPoolTaskScheduler taskScheduler() {
            ThreadPoolTaskScheduler scheduler = new ThreadPoolTaskScheduler();
            scheduler.setWaitForTasksToCompleteOnShutdown(true);
            scheduler.setAwaitTerminationSeconds(120);
            return scheduler;
        }

        @Bean
        @ConditionalOnProperty("own-client")
        SynodClient ownClient() {
            return SynodClient.connect();
        }

        @Bean
        Ledger ledger() {
            return new Ledger();
        }
    }

    /** A bean that has nothing to do with Synod. */
    static class Ledger {
        volatile int booked;

        @EventListener
        void book(Integer order) {
            booked = order;
        }
    }

    @Test
    void jobThatFinishesDuringTheShutdownHasItsBeansAndTheClient() {
        for (String option : new String[] {"own-client=false", "own-client=true"}) {
            ConfigurableApplicationContext context = start(Jobs.class, AS_SHOP, option);
            SynodClient client = context.getBean(SynodClient.class);
            ThreadPoolTaskScheduler scheduler = context.getBean(ThreadPoolTaskScheduler.class);
            Ledger ledger = context.getBean(Ledger.class);
            // The second round needs the lock that the first has released.
            SimpleLock lock = context.getBean(LockProvider.class)
                    .lock(new LockConfiguration(Instant.now(), "late", Duration.ofHours(1), Duration.ZERO))
                    .orElseThrow();
            CompletableFuture<Void> job = scheduler.submitCompletable(() -> {
                until(scheduler.getScheduledExecutor()::isShutdown);
                context.publishEvent(Integer.valueOf(7));
                lock.unlock();
            });
            context.close();
            job.join();
            assertEquals(7, ledger.booked);
            assertTrue(client.getAsync("/")
                    .handle((node, error) -> error)
                    .join()
                    .getMessage()
                    .contains("closed"));
        }
    }

    private static Registration registration(ConfigurableApplicationContext context) {
        return context.getBean(Registrar.class).registration();
    }

    @Test
    void replicaThatStopsHandsASharedAddressOver() {
        String[] properties = {AS_SHOP, "synod.registration.id=shared", "synod.registration.port=80"};
        try (SynodClient admin = SynodClient.connect();
                ConfigurableApplicationContext staying = start(StarterTest.Worker.class, properties)) {
            until(() -> registration(staying).instance().health() == Health.PASSING
                    && registration(staying).state() == Registration.State.REGISTERED);
            ConfigurableApplicationContext leaving = start(StarterTest.Web.class, properties);
            Registration owner = registration(leaving);
            until(() -> owner.state() == Registration.State.REGISTERED
                    && registration(staying).state() == Registration.State.STANDBY);
            // Publishes whatever the refusal of traffic has changed, before the drain begins.
            leaving.addApplicationListener((ApplicationListener<ApplicationEvent>) event -> {
                if (event instanceof AvailabilityChangeEvent<?> change
                        && change.getState() == ReadinessState.REFUSING_TRAFFIC) {
                    owner.update(instance -> instance);
                }
            });

            try (Watch watch = admin.watch("/services/shop/shared")) {
                leaving.close();
                until(() -> registration(staying).state() == Registration.State.REGISTERED);
                registration(staying).update(instance -> instance.withVersion("last"));
                for (String record = ""; !record.contains("\"last\""); ) {
                    for (Change change : watch.next(Duration.ofMinutes(2)).changes()) {
                        assertEquals(Change.Kind.MODIFIED, change.kind());
                        record = new String(change.data());
                        assertTrue(record.contains("\"passing\""), record);
                    }
                }
            }
        }
    }

    @Test
    void applicationThatWasNeverRegisteredDoesNotDrain() {
        ConfigurableApplicationContext context = start(
                StarterTest.Worker.class,
                AS_SHOP,
                "synod.token=wrong",
                "synod.registration.port=80",
                "synod.registration.drain-time=1h");
        assertEquals(Registration.State.PENDING, registration(context).state());
        assertTimeoutPreemptively(Duration.ofMinutes(2), context::close);
    }
}
