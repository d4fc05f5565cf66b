package synod.spring;

import static java.util.Objects.requireNonNullElse;
import static org.springframework.util.StringUtils.hasText;

import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.SmartApplicationListener;
import org.springframework.core.env.Environment;
import synod.Health;
import synod.Instance;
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
    private final SynodProperties.Registration properties;
    private final ApplicationContext context;

    private volatile boolean isRunning;
    private volatile Registration registration;
    private volatile Health health = Health.STARTING;

    Registrar(SynodClient client, SynodProperties.Registration properties, ApplicationContext context) {
        this.client = client;
        this.properties = properties;
        this.context = context;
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
                && change.getState() instanceof ReadinessState state) {
            setHealth(state == ReadinessState.ACCEPTING_TRAFFIC ? Health.PASSING : Health.CRITICAL);
        }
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
        Environment environment = context.getEnvironment();
        int port = requireNonNullElse(properties.port(), environment.getProperty("local.server.port", int.class, -1));
        if (port < 0) {
            return; // it has no server
        }
        String service = hasText(properties.service())
                ? properties.service()
                : SynodAutoConfiguration.applicationName(environment, "synod.registration.service");
        Instance instance = Instance.onPort(port)
                .withId(requireNonNullElse(properties.id(), ""))
                .withAddress(requireNonNullElse(properties.address(), environment.getProperty("server.address", "")))
                .withWeight(properties.weight())
                .withZone(requireNonNullElse(properties.zone(), ""))
                .withTags(properties.tags().toArray(String[]::new))
                .withMetadata(properties.metadata());
        registration = client.register(service, instance, RegisterOption.inBackground());
        LOG.info("registering port " + port + " as an instance of " + service);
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
            drain(leaving);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            leaving.closeAsync();
        }
    }

    private void drain(Registration leaving) throws InterruptedException {
        LOG.info("draining for " + properties.drainTime().toMillis() + " ms");
        try {
            leaving.updateAsync(instance -> instance.withHealth(Health.DRAINING))
                    .get(CONFIRMATION_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            String reason = leaving.problem().map(Throwable::getMessage).orElseGet(e::toString);
            LOG.warn("the ensemble has not confirmed the drain, so requests may fail: " + reason);
        }
        TimeUnit.MILLISECONDS.sleep(properties.drainTime().toMillis());
    }
}
