package synod.spring;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.Callable;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Profile;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;
import synod.SynodClient;

/** The application of tests/system/java/spring_restarts.sh. It uses POST, which no HTTP client repeats. */
@EnableAutoConfiguration
@Import({RestartedApplication.Front.class, RestartedApplication.Shop.class})
public class RestartedApplication {
    private static final long PID = ProcessHandle.current().pid();
    private static final ThreadLocal<Long> TRIGGERED = new ThreadLocal<>();

    public static void main(String[] arguments) {
        SpringApplication.run(RestartedApplication.class, arguments);
    }

    @Bean
    @LoadBalanced
    RestClient.Builder services() {
        return RestClient.builder();
    }

    /** Notes when each run was triggered, which a job cannot see. */
    @Bean
    LockProvider lockProvider(SynodClient client) {
        LockProvider provider = new SynodLockProvider(client, "/shedlock/shop");
        return job -> {
            TRIGGERED.set(
                    job.getLockAtLeastUntil().minus(job.getLockAtLeastFor()).toEpochMilli());
            return provider.lock(job);
        };
    }

    @Profile("front")
    @RestController
    static class Front {
        private final RestClient client;

        Front(RestClient.Builder services) {
            client = services.build();
        }

        @PostMapping("/order")
        String order() {
            return client.post().uri("http://shop/work").retrieve().body(String.class);
        }
    }

    @Profile("shop")
    @RestController
    @EnableScheduling
    @EnableSchedulerLock(defaultLockAtMostFor = "10m")
    static class Shop {
        @PostMapping("/work")
        public Callable<String> work() {
            return () -> {
                Thread.sleep(100);
                return Long.toString(PID);
            };
        }

        /** Every third run lasts longer than the period, and the others end before lockAtLeastFor. */
        @Scheduled(cron = "*/2 * * * * *")
        @SchedulerLock(name = "report", lockAtLeastFor = "1500ms")
        public void report() throws InterruptedException, IOException {
            log("begin");
            Thread.sleep(TRIGGERED.get() / 2000 % 3 == 0 ? 2500 : 0);
            log("end");
        }

        private static void log(String event) throws IOException {
            Files.writeString(
                    Path.of("runs"), event + " " + PID + " " + TRIGGERED.get() + "\n", StandardOpenOption.APPEND);
        }
    }
}
