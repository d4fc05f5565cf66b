package synod;

import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/** Turns the state of the connection and the end of sessions into status changes. */
final class Notifications {
    private static final StatusChange CONNECTED = new StatusChange(StatusChange.Kind.CONNECTED, Optional.empty());

    final Set<StatusSubscription> subscribers = new LinkedHashSet<>();

    private final Core core;
    private boolean wasConnected;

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

    /** Runs after each change of state, so a planned move to another member is no disconnection. */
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

    private void publish(StatusChange change) {
        if (!core.isClosed) {
            subscribers.forEach(subscriber -> subscriber.add(change));
        }
    }
}
