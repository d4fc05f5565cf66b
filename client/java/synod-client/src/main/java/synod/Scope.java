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

    /** Reports whether anything waits for the result. See {@link Claim}. */
    BooleanSupplier isWanted = () -> true;
    /** The thread that is blocked in the call, or null. */
    Thread caller;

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

    /** Removes all limits, for steps that follow the wait to which they applied. */
    void unlimit() {
        timers.forEach(core.timers::cancel);
        deadline = 0;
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

    /** Makes a cancellation clean up, and fail the step. */
    <T> Step<T> waitFor(Step<T> step, Runnable cleanup) {
        onCancel = () -> {
            cleanup.run();
            core.later(() -> step.finish(null, cancellation));
        };
        if (cancellation != null) {
            onCancel.run();
        }
        return step;
    }

    private Step<Response> resultOf(Call call) {
        Step<Response> step = new Step<>();
        call.onFinish((response, error) -> core.later(() -> step.finish(response, error)));
        lastCall = call;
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
        call.scope = this;
        onCancel = () -> call.abandon(cancellation);
        return resultOf(core.requests.submit(call));
    }

    /** Waits for a submitted write that cleans up. Unlike send(), it never gives the write up. */
    Step<Response> confirm(Call call) {
        return waitFor(resultOf(call), () -> {});
    }

    /** Calls check, at first and after each signal, until it throws or returns something other than null. */
    <T> Step<T> await(Signal signal, Supplier<T> check) {
        Step<T> step = new Step<>();
        signal.waiters.put(
                step,
                () -> Step.attempt(() -> Step.of(check.get())).onDone((result, error) -> {
                    if (result != null || error != null || core.isStopped) {
                        signal.waiters.remove(step);
                        step.finish(result, result == null && error == null ? ErrorCode.CLOSED.error() : error);
                    }
                }));
        waitFor(step, () -> signal.waiters.remove(step));
        signal.test(step);
        return step;
    }

    Step<Void> until(Signal signal, BooleanSupplier condition) {
        return await(signal, () -> condition.getAsBoolean() ? true : null).discard();
    }

    Step<Void> sleep(long duration) {
        Step<Void> step = new Step<>();
        Timers.Timer alarm = core.timers.at(Clock.now() + duration, () -> step.finish(null, null));
        return waitFor(step, () -> core.timers.cancel(alarm));
    }

    /** Runs slow work, or the application's code, on another thread and without the lock. */
    <T> Step<T> offload(Callable<T> work) {
        if (cancellation != null) {
            return Step.failed(cancellation);
        }
        Step<T> step = new Step<>();
        Job job = Job.start(core, work, (result, e) -> step.finish(result, e == null ? null : SynodException.of(e)));
        return waitFor(step, job::interrupt);
    }
}
