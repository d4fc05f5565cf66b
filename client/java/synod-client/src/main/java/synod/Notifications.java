package synod;

import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** Turns the state of the connection and the end of sessions into status changes, and counts them. */
final class Notifications {
    private static final StatusChange CONNECTED = new StatusChange(StatusChange.Kind.CONNECTED, Optional.empty());

    final Set<StatusSubscription> subscribers = new LinkedHashSet<>();
    /** Needs no lock. */
    final AtomicLong locksLost = new AtomicLong();

    private final Core core;
    private boolean wasConnected;
    private long connections;
    private long sessionsEnded;

    Notifications(Core core) {
        this.core = core;
    }

    StatusSubscription subscribe(Consumer<StatusChange> listener) {
        core.checkOpen();
        StatusSubscription subscription = new StatusSubscription(core, listener);
        subscribers.add(subscription);
        if (wasConnected) {
            subscription.add(CONNECTED);
        }
        return subscription;
    }

    /** Runs after each change of state, so a move to another member is no disconnection. */
    void update() {
        boolean isConnected = core.connection != null && core.connection.stall == null;
        if (isConnected != wasConnected) {
            wasConnected = isConnected;
            publish(
                    isConnected
                            ? CONNECTED
                            : new StatusChange(StatusChange.Kind.DISCONNECTED, Optional.of(core.problem())));
        }
    }

    void onSessionEnded(SynodException reason) {
        publish(new StatusChange(StatusChange.Kind.SESSION_ENDED, Optional.of(reason)));
    }

    SynodClient.Statistics statistics() {
        return new SynodClient.Statistics(Math.max(connections - 1, 0), sessionsEnded, locksLost.get());
    }

    private void publish(StatusChange change) {
        if (!core.isClosed) {
            connections += change.kind() == StatusChange.Kind.CONNECTED ? 1 : 0;
            sessionsEnded += change.kind() == StatusChange.Kind.SESSION_ENDED ? 1 : 0;
            subscribers.forEach(subscriber -> subscriber.add(change));
        }
    }
}
