package synod;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * A sequence of steps that can be cancelled or time out. It waits for one thing at a time. Cancelling it fails that wait
 * and all later ones, so the sequence has ended by the time the core's lock is released.
 */
final class Scope {
    private static final int MAX_OPEN = 100_000;

    private final Core core;
    private SynodException cancellation;
    private Runnable onCancel = () -> {};
    private final List<Timers.Timer> timers = new ArrayList<>(1);
    private Timers.Timer defaultTimer;
    private Call lastCall;
    /** When the caller gives up, or 0. */
    private long deadline;

    Scope(Core core) {
        this.core = core;
        core.scopes.add(this);
    }

    long deadline() {
        return deadline;
    }

    boolean isCancelled() {
        return cancellation != null;
    }

    /** Times out after this many nanoseconds at the latest. */
    Scope limit(long timeout) {
        if (timeout < Clock.NEVER) {
            deadline = Clock.now() + timeout;
            timers.add(core.timers.at(deadline, () -> interrupt(ErrorCode.TIMEOUT, null)));
        }
        return this;
    }

    /** Like limit(), but expectCancellation() replaces it. */
    Scope limitByDefault(long timeout) {
        defaultTimer = limit(timeout).timers.isEmpty() ? null : timers.get(0);
        return this;
    }

    /** Notes a time at which the caller will cancel. */
    void expectCancellation(long at) {
        core.timers.cancel(defaultTimer);
        deadline = at;
    }

    /** Cancels with an error that says what has delayed the steps. */
    void interrupt(ErrorCode code, Throwable cause) {
        SynodException delay = SynodException.first(core.problem(), lastCall == null ? null : lastCall.refusal);
        cancel(code.error(delay == null ? "" : delay.getMessage(), cause));
    }

    void cancel(SynodException reason) {
        if (cancellation == null) {
            cancellation = reason;
            close();
            onCancel.run();
        }
    }

    void close() {
        core.scopes.remove(this);
        timers.forEach(core.timers::cancel);
    }

    private <T> Step<T> newWait(Runnable cleanup) {
        Step<T> step = new Step<>();
        onCancel = () -> {
            cleanup.run();
            core.later(() -> step.finish(null, cancellation));
        };
        if (cancellation != null) {
            onCancel.run();
        }
        return step;
    }

    /** Submits a call, and gives it up if the scope is cancelled. */
    Step<Response> send(Call call) {
        if (cancellation != null) {
            return Step.failed(cancellation);
        }
        if (core.scopes.size() > MAX_OPEN) {
            return Step.failed(ErrorCode.LIMIT.error("this client has " + MAX_OPEN + " unfinished calls"));
        }
        Step<Response> step = new Step<>();
        call.onFinish((response, error) -> core.later(() -> step.finish(response, error)));
        call.scope = this;
        lastCall = call;
        onCancel = () -> call.abandon(cancellation);
        core.requests.submit(call);
        return step;
    }

    /** Waits for a submitted write that cleans up. Unlike send(), it never gives the write up. */
    Step<Response> confirm(Call call) {
        lastCall = call;
        Step<Response> step = newWait(() -> {});
        call.onFinish((response, error) -> core.later(() -> step.finish(response, error)));
        return step;
    }

    /** Calls check, at first and after each signal, until it throws or returns something other than null. */
    <T> Step<T> await(Signal signal, Supplier<T> check) {
        Waiter<T> waiter = new Waiter<>(signal, check);
        signal.waiters.add(waiter);
        waiter.step = newWait(() -> signal.waiters.remove(waiter));
        waiter.run();
        return waiter.step;
    }

    Step<Void> until(Signal signal, BooleanSupplier condition) {
        return await(signal, () -> condition.getAsBoolean() ? true : null).discard();
    }

    Step<Void> sleep(long duration) {
        Step<Void> elapsed = new Step<>();
        Timers.Timer alarm = core.timers.at(Clock.now() + duration, () -> elapsed.finish(null, null));
        Step<Void> step = newWait(() -> core.timers.cancel(alarm));
        elapsed.onDone(step::finish);
        return step;
    }

    /** Runs slow work, or the application's code, on another thread and without the lock. */
    <T> Step<T> offload(Callable<T> work) {
        if (cancellation != null) {
            return Step.failed(cancellation);
        }
        Step<T> finished = new Step<>();
        Job<T> job =
                new Job<>(core, work, (result, e) -> finished.finish(result, e == null ? null : SynodException.of(e)));
        Step<T> step = newWait(job::interrupt);
        finished.onDone(step::finish);
        return step;
    }

    private final class Waiter<T> implements Runnable {
        private final Signal signal;
        private final Supplier<T> check;
        private Step<T> step;

        Waiter(Signal signal, Supplier<T> check) {
            this.signal = signal;
            this.check = check;
        }

        @Override
        public void run() {
            if (signal.waiters.contains(this)) {
                Step.attempt(() -> Step.of(check.get())).onDone((result, error) -> {
                    if (result != null || error != null || core.isStopped) {
                        signal.waiters.remove(this);
                        step.finish(result, result == null && error == null ? ErrorCode.CLOSED.error() : error);
                    }
                });
            }
        }
    }
}
