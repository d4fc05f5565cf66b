package synod;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;

/**
 * Passes a client's status changes to one listener, in order. A listener that falls more than 1,024 changes behind misses
 * the oldest. See {@link SynodClient#onStatusChange}.
 */
public final class StatusSubscription implements AutoCloseable {
    static final int MAX_BACKLOG = 1024;

    private final Core core;
    private final Consumer<StatusChange> listener;
    private final Queue<StatusChange> backlog = new ArrayDeque<>();
    private boolean isDelivering;
    private int dropped;

    StatusSubscription(Core core, Consumer<StatusChange> listener) {
        this.core = core;
        this.listener = listener;
    }

    void add(StatusChange change) {
        if (backlog.size() == MAX_BACKLOG) {
            backlog.remove();
            if (dropped++ == 0) {
                core.threads.warn("a status listener is " + MAX_BACKLOG + " changes behind, so it misses the oldest");
            }
        }
        backlog.add(change);
        if (!isDelivering) {
            core.threads.start(this::deliver);
            isDelivering = true;
        }
    }

    /** Runs without the lock. */
    private void deliver() {
        while (true) {
            try {
                StatusChange change = core.read(this::take);
                if (change == null) {
                    return;
                }
                listener.accept(change);
            } catch (RuntimeException | Error e) {
                Threads.reportUncaught(e);
            }
        }
    }

    private StatusChange take() {
        isDelivering = !backlog.isEmpty();
        return backlog.poll();
    }

    /** Ends the subscription. It does not wait for a call of the listener that has begun. */
    @Override
    public void close() {
        core.locked(() -> {
            core.notifications.subscribers.remove(this);
            backlog.clear();
        });
    }
}
