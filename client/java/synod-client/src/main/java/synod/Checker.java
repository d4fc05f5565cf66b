package synod;

import static synod.Clock.SECOND;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/** Runs one check of a registration. A run that overstays its timeout keeps failing, and is not started a second time. */
final class Checker {
    /** A failure of a function that the library reports itself, and that readers of the service may therefore see. */
    static final class PublicFailure extends Exception {
        private static final long serialVersionUID = 1;

        PublicFailure(String message) {
            super(message);
        }
    }

    static final int MAX_CHECKS = 8;

    private static final long REASON_INTERVAL = 10 * SECOND; // between writes that change only the output

    private final Core core;
    private final Check check;
    private final String id;
    private final Publisher publisher;
    private Job job;
    private Timers.Timer timer;
    private boolean isOverdue;
    private boolean isStopped;

    private Health status;
    private String output = "";
    /** The output, or the private message behind it. */
    private String reason = "";

    private long sinceMillis;
    private long publishedAt;
    /** Consecutive results that contradict the status. */
    private int streak;

    private boolean hasPassed;

    Checker(Core core, Check check, String id, Health status, Publisher publisher) {
        this.core = core;
        this.check = check;
        this.id = id;
        this.status = status;
        this.publisher = publisher;
    }

    /** Returns what the status means for the instance. */
    Health health() {
        return status == Health.WARNING && !hasPassed ? Health.STARTING : status;
    }

    void addFailure(List<Map<String, Object>> failures) {
        if ((status == Health.WARNING || status == Health.CRITICAL) && failures.size() < MAX_CHECKS) {
            failures.add(new TreeMap<>(Map.of(
                    "id", id, "kind", check.kind, "status", status.text, "output", output, "since_ms", sinceMillis)));
        }
    }

    /** Does nothing if it has been started. */
    void start() {
        if (job == null) {
            run();
        }
    }

    private void run() {
        isOverdue = false;
        schedule(check.timeout, this::onOverdue);
        job = Job.start(
                core,
                () -> {
                    check.action.run(core.serviceNames, check.timeout);
                    return null;
                },
                (done, failure) -> {
                    if (!isStopped && !isOverdue) {
                        take(failure);
                    }
                    schedule(check.interval, this::run);
                });
    }

    void stop() {
        isStopped = true;
        core.timers.cancel(timer);
        if (job != null) {
            job.interrupt();
        }
    }

    private void schedule(long delay, Runnable action) {
        core.timers.cancel(timer);
        timer = isStopped ? null : core.timers.at(Clock.now() + delay, action);
    }

    private void onOverdue() {
        isOverdue = true;
        job.interrupt();
        take(new PublicFailure("no result within " + Clock.toMillis(check.timeout) + " ms"));
        schedule(check.interval, this::onOverdue);
    }

    private void take(Throwable failure) {
        Health result =
                failure == null ? Health.PASSING : failure instanceof Check.Warning ? Health.WARNING : Health.CRITICAL;
        String text = failure == null
                ? ""
                : Text.cut(Objects.toString(failure.getMessage(), failure.toString()), 127)
                        .replace('\0', ' ');
        boolean contradicts = status != Health.STARTING && status.takesTraffic() != result.takesTraffic();
        if (contradicts && ++streak < (result == Health.CRITICAL ? check.fall : check.rise)) {
            return;
        }
        streak = 0;
        hasPassed |= result == Health.PASSING;
        if (result != status) {
            status = result;
            sinceMillis = System.currentTimeMillis();
        } else if (text.equals(reason) || Clock.now() - publishedAt < REASON_INTERVAL) {
            return;
        }
        if (failure != null) {
            core.threads.warn(publisher.name() + ": " + id + " is " + status.text + ": " + text);
        }
        boolean isPrivate =
                result == Health.CRITICAL && check.kind.equals("function") && !(failure instanceof PublicFailure);
        output = isPrivate ? "the check function failed" : text;
        reason = text;
        publishedAt = Clock.now();
        publisher.wake();
    }
}
