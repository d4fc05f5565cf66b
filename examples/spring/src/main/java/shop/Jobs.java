package shop;

import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.context.annotation.Configuration;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** A lock: every ten seconds, only one of the instances runs the job. */
@Configuration
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "10m")
class Jobs {
    private final Items items;

    Jobs(Items items) {
        this.items = items;
    }

    @Scheduled(cron = "*/10 * * * * *")
    @SchedulerLock(name = "report", lockAtLeastFor = "5s", lockAtMostFor = "1m")
    public void report() {
        System.out.println("writing the report on " + items.items());
    }
}
