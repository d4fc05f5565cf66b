package synod;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Reports changes in order, each once and without gaps, also across reconnections. If its reader falls behind, it pauses,
 * and later resumes from the ensemble's history.
 */
public final class Watch implements AutoCloseable {
    private static final long MAX_BACKLOG_BYTES = 4 << 20;
    private static final long OBJECT_BYTES = 256; // of a decoded event, change or node

    private record Entry(Event event, long size) {}

    final Subscription subscription;

    private final Core core;
    private final Signal changed;
    private final Queue<Entry> backlog = new ArrayDeque<>();
    private long backlogSize;
    /** Why the subscription has ended, or null. */
    private SynodException failure;

    private boolean isReported;
    /** Core.ensemble when it ended. */
    private int ensemble;

    private Watch(Core core, String path) {
        this.core = core;
        changed = new Signal(core);
        subscription = new Subscription(core, Text.checkPath(path));
        subscription.flags = Subscription.WITH_DATA;
        subscription.onStart = changed::fire;
        subscription.onEvent = this::add;
        subscription.onEnd = this::end;
    }

    static Step<Watch> open(Core core, Scope scope, String path, WatchOption... options) {
        Watch watch = new Watch(core, path);
        Subscription subscription = watch.subscription;
        Stream.of(options).forEach(option -> option.change.accept(subscription));
        if (subscription.from != 0 && (subscription.flags & Subscription.INITIAL) != 0) {
            throw ErrorCode.BAD_ARGUMENT.error("initialState and afterRevision exclude each other");
        }
        boolean isBackground = List.of(options).contains(WatchOption.inBackground());
        if (isBackground && subscription.from == 0) {
            subscription.flags |= Subscription.INITIAL;
        }
        if (subscription.consistency == Wire.LINEARIZABLE) {
            subscription.barrier = core.sessions.barrier();
        }
        subscription.open();
        return isBackground
                ? Step.of(watch)
                : scope.await(watch.changed, () -> {
                            SynodException.throwIfAny(watch.failure);
                            return subscription.isStarted ? watch : null;
                        })
                        .onFailure(error -> watch.stop());
    }

    private void add(Event event, long frameBytes) {
        long size = frameBytes
                + OBJECT_BYTES * (1 + event.changes().size() + event.nodes().size());
        backlog.add(new Entry(event, size));
        backlogSize += size;
        if (backlogSize > MAX_BACKLOG_BYTES) {
            subscription.pause();
        }
        changed.fire();
    }

    private void end(SynodException reason) {
        failure = reason;
        isReported = false;
        ensemble = core.ensemble;
        changed.fire();
    }

    /** Returns the next event or null, or throws why there will be none. If the reader knows that, it starts again. */
    private Event poll() {
        if (!backlog.isEmpty()) {
            Entry first = backlog.remove();
            backlogSize -= first.size;
            if (backlog.isEmpty()) {
                subscription.resume();
            }
            return first.event;
        }
        if (isReported && failure.code() != ErrorCode.CLOSED) {
            if (ensemble != core.ensemble) {
                subscription.reset();
            }
            end(null);
            subscription.open();
        }
        isReported = failure != null;
        SynodException.throwIfAny(failure);
        return null;
    }

    /** Leaves the event for another call if nothing waits for this one. */
    private Event poll(Scope scope) {
        if (!backlog.isEmpty() && !scope.isWanted.getAsBoolean()) {
            throw Claim.UNWANTED;
        }
        return poll();
    }

    /** Passes on all events that have arrived, until the function returns something other than null. */
    <T> Step<T> takeAll(Scope scope, Function<List<Event>, T> apply) {
        return scope.await(changed, () -> {
            for (Event first = poll(scope); first != null; first = poll()) {
                List<Event> events = new ArrayList<>(List.of(first));
                while (!backlog.isEmpty()) {
                    events.add(poll());
                }
                T result = apply.apply(events);
                if (result != null) {
                    return result;
                }
            }
            return null;
        });
    }

    private Operation<Event> nextCall() {
        return new Operation<>(core, "watch", subscription.path, scope -> scope.await(changed, () -> poll(scope)))
                .unlimited();
    }

    /**
     * Waits for the next event. After a refusal, such as DENIED or LIMIT, the next call tries to continue without a gap,
     * so pause before it. CLOSED is final.
     */
    public Event next() {
        return nextCall().join();
    }

    /** Like {@link #next()}, but fails with TIMEOUT. That loses no event, and the watch goes on. */
    public Event next(Duration timeout) {
        return nextCall().timeout(Clock.nanos(timeout)).join();
    }

    /**
     * Like {@link #next()}. The future takes an event only when it is asked, or has a dependent stage or a waiting thread.
     * Otherwise, and after a cancellation, the event stays for the next call.
     */
    public CompletableFuture<Event> nextAsync() {
        return nextCall().claimedFuture();
    }

    void stop() {
        backlog.clear();
        subscription.end(ErrorCode.CLOSED.error());
        end(ErrorCode.CLOSED.error());
    }

    /** Ends the watch. It does not block. */
    @Override
    public void close() {
        core.locked(this::stop);
    }
}
