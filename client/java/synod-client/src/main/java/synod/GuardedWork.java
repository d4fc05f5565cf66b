package synod;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** The application's code that the library runs under a lock or a term. Closing the client waits for it. */
final class GuardedWork {
    final Contender contender;

    private final Core core;
    private final Job job;
    /** The thread of its function, once that has begun. */
    private volatile Thread thread;

    /** Interrupts the work when the lock is lost. The caller must run it, and then call end(). */
    GuardedWork(Contender contender) {
        this.contender = contender;
        core = contender.core;
        job = new Job(core);
        core.works.add(this);
        Scope scope = new Scope(core);
        scope.await(contender.hold.changed, contender.hold::cause).onDone((cause, stopped) -> {
            scope.close();
            if (cause != Contender.RELEASED || !job.runsOn(contender.closer)) { // else it waits for its own release
                job.interrupt();
            }
        });
    }

    /** Waits for a lock. Its work is known to the client from the moment of the grant. */
    static Step<GuardedWork> acquire(Core core, Scope scope, String path, LockOption.Values options) {
        return Contender.lock(core, scope, path, options).map(GuardedWork::new);
    }

    String path() {
        return contender.path;
    }

    /** Returns the time between a cut-off holder's notice and a successor's start. */
    long grace() {
        return contender.owner.margin() + contender.hold.delay;
    }

    boolean runsOn(Thread other) {
        return job.runsOn(other);
    }

    boolean uses(Contender other) {
        return other == contender || thread != null && other.caller() == thread;
    }

    void interrupt() {
        job.interrupt();
    }

    /** Tells the work to stop. Unlike after a loss, the lock is not released before the work has ended. */
    void stop(SynodException reason) {
        contender.hold.end(reason);
        contender.hold.forget();
    }

    /** Runs the function on this thread, without the lock. */
    <T> T call(Callable<T> function) throws Exception {
        thread = Thread.currentThread();
        return job.call(function);
    }

    void end() {
        core.works.remove(this);
        core.changed.fire();
    }

    /** Ends the work and releases its lock. It fails only with NOT_HELD, if that was lost. */
    private Step<Void> finish(Scope scope) {
        end();
        Step<Void> release = contender.hold.cause() == Contender.RELEASED ? Step.of(null) : contender.unlock(scope);
        return release.handle((released, error) -> {
            // After any other error, the lock was held to the end, and its release goes on in the background.
            return SynodException.has(error, ErrorCode.NOT_HELD) ? Step.failed(error) : Step.of(null);
        });
    }

    /** Runs the work on this thread, without the lock, and releases. */
    @SuppressWarnings("unchecked")
    <T, E extends Exception> T run(LockedWork<T, E> work) throws E {
        T result;
        try {
            result = call(() -> work.run(new Lock(contender)));
        } catch (Exception e) {
            finishBlocking(e);
            throw (E) e;
        } catch (Error e) {
            finishBlocking(e);
            throw e;
        }
        finishBlocking(null);
        return result;
    }

    private void finishBlocking(Throwable failure) {
        try {
            new Operation<>(core, "lock", path(), this::finish).joinCleanup();
        } catch (SynodException loss) {
            if (failure instanceof Error) {
                return;
            }
            if (failure != null) {
                loss.addSuppressed(failure);
            }
            throw loss;
        }
    }

    /** Starts the work on a thread of its own, and releases when its stage completes. A cancellation tells it to stop. */
    <T> Step<T> runAsync(Scope scope, Function<Contender, ? extends CompletionStage<T>> work) {
        scope.unlimit();
        Step<T> result = new Step<>();
        core.threads.start(() -> {
            try {
                call(() -> work.apply(contender)).whenComplete((value, failure) -> finishAsync(result, value, failure));
            } catch (Exception | Error e) {
                finishAsync(result, null, e);
            }
        });
        return scope.waitFor(result, () -> stop(ErrorCode.CANCELLED.error()));
    }

    /** Acquires the lock. */
    private <T> void finishAsync(Step<T> result, T value, Throwable failure) {
        core.locked(() -> {
            Scope scope = new Scope(core).limit(core.settings.requestTimeout);
            finish(scope).onDone((released, loss) -> {
                scope.close();
                result.finish(value, loss != null || failure == null ? loss : SynodException.of(failure));
            });
        });
    }
}
