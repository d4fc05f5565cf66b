package synod;

import static synod.Clock.SECOND;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Predicate;

/**
 * Follows a part of the tree for a resolver or a tree cache. It loads that part, publishes a view after changes, and loads
 * it again after a failure.
 */
final class LocalCopy<T> {
    /** Long, because a member reads up to its limit of a state before it refuses. */
    private static final long TOO_LARGE_PAUSE = 60 * SECOND;

    private static final String TOO_LARGE =
            "the subtree is too large for a watch to load: split it, or move its large values elsewhere";

    /** An immutable state. Its problem says why it is not updated, or is null. */
    record View<T>(T value, SynodException problem, boolean isClosed) {}

    /** What to watch, and the names of the public call and its object, for errors. */
    record Source(String call, String name, String path, WatchOption scope) {}

    private final Core core;
    private final Source source;
    /** Returns the value after some events. The first event of each load is a state. */
    private final BiFunction<Scope, List<Event>, Step<T>> apply;

    private final Signal changed;
    private final Notice<Void> nextChange;
    private final Scope life;
    private final Backoff retries = new Backoff();
    private volatile View<T> view;
    private Watch watch;
    /** How many events of the watch the view includes. */
    private long applied;

    LocalCopy(Core core, Source source, T empty, BiFunction<Scope, List<Event>, Step<T>> apply) {
        core.checkOpen();
        this.core = core;
        this.source = source;
        this.apply = apply;
        view = new View<>(empty, ErrorCode.NO_QUORUM.error("it has not been loaded yet"), false);
        changed = new Signal(core);
        nextChange = new Notice<>(core, source.call, source.name, scope -> {
            View<T> known = view;
            return until(scope, latest -> latest != known);
        });
        life = new Scope(core);
    }

    Step<Void> start(Scope scope, boolean isBackground) {
        Step<Void> first = isBackground ? Step.of(null) : update(scope);
        return first.onFailure(error -> stop()).map(loaded -> {
            follow();
            return null;
        });
    }

    private Step<Void> load(Scope scope) {
        return Watch.open(core, scope, source.path, source.scope, WatchOption.initialState(), WatchOption.FOR_COPY)
                .then(opened -> {
                    watch = opened;
                    applied = 0;
                    return update(scope);
                })
                .recover(error -> Step.failed(ErrorCode.TOO_LARGE.error(TOO_LARGE)), ErrorCode.TOO_LARGE);
    }

    /** Waits for events, and publishes one view for all that have arrived. */
    private Step<Void> update(Scope scope) {
        if (watch == null) {
            return load(scope);
        }
        return watch.takeAll(scope, events -> events)
                .then(events -> apply.apply(scope, events).map(value -> {
                    applied += events.size();
                    retries.reset();
                    publish(new View<>(value, null, false));
                    return null;
                }));
    }

    private void follow() {
        Step.repeat(() -> update(life)).onDone((never, error) -> {
            if (life.isCancelled() || core.isClosed) {
                stop();
                return;
            }
            stopWatch();
            if (view.problem == null || !view.problem.getMessage().equals(error.getMessage())) {
                publish(new View<>(view.value, error, false));
            }
            long pause = retries.after(error.named(source.call, source.name), core.threads);
            life.sleep(error.code() == ErrorCode.TOO_LARGE ? TOO_LARGE_PAUSE : pause)
                    .onDone((slept, cancelled) -> follow());
        });
    }

    /** Makes the watch deliver a new state at this time. Only the function apply may call it. */
    void reloadAt(long time) {
        Subscription subscription = watch.subscription;
        core.timers.at(time, () -> {
            subscription.pause();
            subscription.reset();
            subscription.resume();
        });
    }

    private void publish(View<T> next) {
        if (!view.isClosed) {
            view = next;
            changed.fire();
        }
    }

    private void stopWatch() {
        if (watch != null) {
            watch.stop();
            watch = null;
        }
    }

    private void stop() {
        publish(new View<>(view.value, ErrorCode.CLOSED.error(), true));
        life.cancel(view.problem);
        stopWatch();
    }

    /** Waits for a view that meets the condition, or fails with CLOSED. */
    Step<Void> until(Scope scope, Predicate<View<T>> condition) {
        return scope.until(changed, () -> {
            SynodException.throwIfAny(view.isClosed ? view.problem : null);
            return condition.test(view);
        });
    }

    /** Needs no lock. */
    View<T> view() {
        return view;
    }

    /** Acquires the lock. */
    Optional<SynodException> problem() {
        return Optional.ofNullable(core.read(() -> {
            SynodException problem = SynodException.first(view.problem, core.problem());
            boolean isBehind = problem == null && applied < watch.subscription.currentAt;
            return isBehind ? ErrorCode.NO_QUORUM.error("it is catching up after an outage") : problem;
        }));
    }

    /** Acquires the lock. */
    CompletableFuture<Void> whenChanged() {
        return nextChange.future();
    }

    /** Acquires the lock. */
    void close() {
        core.locked(this::stop);
    }
}
