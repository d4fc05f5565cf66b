package synod.spring;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.commons.logging.LogFactory;
import org.springframework.cloud.client.discovery.event.HeartbeatEvent;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.SmartLifecycle;

/** Publishes a HeartbeatEvent after changes. Gateway rebuilds all routes for each, so there is at most one a second. */
final class Heartbeats implements SmartLifecycle {
    private final ApplicationEventPublisher events;
    private final BlockingQueue<Long> pending = new ArrayBlockingQueue<>(1);
    private final AtomicLong changes = new AtomicLong();
    private volatile Thread thread;

    Heartbeats(ApplicationEventPublisher events) {
        this.events = events;
    }

    /** Does not block. Listeners ignore an event that has the value of the previous one. */
    void noteChange() {
        pending.offer(changes.incrementAndGet());
    }

    private void publish() {
        while (thread == Thread.currentThread()) {
            try {
                TimeUnit.SECONDS.sleep(1);
                events.publishEvent(new HeartbeatEvent(this, pending.take()));
            } catch (InterruptedException e) {
                return;
            } catch (RuntimeException e) {
                LogFactory.getLog(Heartbeats.class).warn("a listener of HeartbeatEvent has failed", e);
            }
        }
    }

    @Override
    public void start() {
        thread = new Thread(this::publish, "synod-heartbeats");
        thread.setDaemon(true);
        thread.start();
    }

    @Override
    public void stop() {
        Thread stopping = thread;
        thread = null;
        stopping.interrupt();
    }

    @Override
    public boolean isRunning() {
        return thread != null;
    }
}
