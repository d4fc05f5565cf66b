package synod.spring;

import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.cloud.client.discovery.event.InstancePreRegisteredEvent;
import org.springframework.cloud.client.discovery.event.InstanceRegisteredEvent;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.SmartApplicationListener;
import synod.Health;
import synod.RegisterOption;
import synod.Registration;
import synod.SynodClient;

/** Registers the application when it is ready, follows its readiness, and drains it before anything else stops. */
final class Registrar implements SmartApplicationListener, SmartLifecycle {
    /** Not a System.Logger: java.util.logging discards messages once the JVM has begun to shut down. */
    private static final Log LOG = LogFactory.getLog(Registrar.class);
    /** Covers an election, and leaves time for the rest of the shutdown within Kubernetes' default of 30 s. */
    private static final long CONFIRMATION_SECONDS = 10;

    private final SynodClient client;
    private final OwnInstance own;
    private final Duration drainTime;
    private final ApplicationContext context;

    private volatile boolean isRunning;
    private volatile Registration registration;
    /** The latest registration that the ensemble has had. */
    private volatile Registration confirmed;

    private volatile Health health = Health.STARTING;

    Registrar(SynodClient client, SynodProperties.Registration properties, ApplicationContext context) {
        this.client = client;
        this.context = context;
        own = new OwnInstance(properties, context.getEnvironment());
        drainTime = properties.drainTime();
    }

    OwnInstance instance() {
        return own;
    }

    /** Returns null while the application is not meant to be registered. */
    Registration registration() {
        return registration;
    }

    @Override
    public boolean supportsEventType(Class<? extends ApplicationEvent> type) {
        return AvailabilityChangeEvent.class.isAssignableFrom(type) || ContextClosedEvent.class.isAssignableFrom(type);
    }

    /** Spring's executors begin to refuse tasks at ContextClosedEvent, so a drain in stop() alone would be too late. */
    @Override
    public void onApplicationEvent(ApplicationEvent event) {
        if (event instanceof ContextClosedEvent closed && closed.getApplicationContext() == context) {
            stop();
        } else if (event instanceof AvailabilityChangeEvent<?> change
                && change.getState() instanceof ReadinessState state
                && !isClosing()) {
            // The readiness group reads that bean, whose own turn as a listener may come after the first check.
            context.getBeanProvider(ApplicationAvailabilityBean.class)
                    .ifUnique(bean -> bean.onApplicationEvent(change));
            setHealth(state == ReadinessState.ACCEPTING_TRAFFIC ? Health.PASSING : Health.CRITICAL);
        }
    }

    /**
     * A web context refuses traffic just before its ContextClosedEvent, and only the stack shows that cause. CRITICAL would
     * briefly take a shared address out of lookups, whereas a drain hands it over first.
     */
    private static boolean isClosing() {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> frame.getMethodName().equals("doClose")
                        && frame.getClassName().startsWith("org.springframework.")));
    }

    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public boolean supportsAsyncExecution() {
        return false;
    }

    private synchronized void setHealth(Health value) {
        health = value;
        if (registration != null) {
            registration.updateAsync(instance -> instance.withHealth(health)); // the client retries and logs failures
        } else if (isRunning && value == Health.PASSING) {
            register();
        }
    }

    private void register() {
        if (!own.hasPort()) {
            LOG.info("not registering, because the application has no embedded web server: "
                    + "to register a port, such as a servlet container's, set synod.registration.port");
            return;
        }
        context.publishEvent(new InstancePreRegisteredEvent(this, own));
        RegisterOption[] options = Stream.concat(
                        Stream.of(RegisterOption.inBackground(), RegisterOption.shared()),
                        context.getBeanProvider(ReadinessGroup.class).stream()
                                .map(group -> group.asCheck(this::isRunning)))
                .toArray(RegisterOption[]::new);
        Registration pending = client.register(own.getServiceId(), own.describe(), options);
        own.follow(pending);
        registration = pending;
        LOG.info("registering port " + own.getPort() + " as an instance of " + own.getServiceId());
        Thread announcer = new Thread(() -> announce(pending), "synod-registration");
        announcer.setDaemon(true);
        announcer.start();
    }

    private void announce(Registration pending) {
        while (registration == pending && pending.state() == Registration.State.PENDING) {
            LockSupport.parkNanos(100_000_000);
        }
        if (registration == pending && pending.state() != Registration.State.ENDED) {
            confirmed = pending;
            context.publishEvent(new InstanceRegisteredEvent<>(this, own));
        }
    }

    /** Registers again if the context is started after a stop. */
    @Override
    public synchronized void start() {
        isRunning = true;
        setHealth(health);
    }

    @Override
    public boolean isRunning() {
        return isRunning;
    }

    @Override
    public void stop() {
        Registration leaving;
        synchronized (this) {
            isRunning = false;
            leaving = registration;
            registration = null;
        }
        if (leaving == null || leaving.state() == Registration.State.ENDED) {
            return;
        }
        try {
            if (leaving == confirmed || leaving.state() != Registration.State.PENDING) {
                drain(leaving);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            leaving.closeAsync();
        }
    }

    private void drain(Registration leaving) throws InterruptedException {
        LOG.info("draining for " + drainTime.toMillis() + " ms");
        try {
            leaving.updateAsync(instance -> instance.withHealth(Health.DRAINING))
                    .get(CONFIRMATION_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            String reason = leaving.problem().map(Throwable::getMessage).orElseGet(e::toString);
            LOG.warn("the ensemble has not confirmed the drain, so requests may fail: " + reason);
        }
        TimeUnit.MILLISECONDS.sleep(drainTime.toMillis());
    }
}
