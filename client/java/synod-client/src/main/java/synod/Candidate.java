package synod;

import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/** Campaigns in an election, and runs the leader's work in each term. See {@link SynodClient#lead}. */
public final class Candidate implements AutoCloseable {
    /** The work of a leader. */
    @FunctionalInterface
    public interface Work {
        /** Runs on a thread of its own, which is interrupted when the term ends or the candidate is closed. */
        void run(Term term) throws Exception;
    }

    private final Core core;
    private final String path;
    private final LockOption.Values options;
    private final Work work;
    private final Scope life;
    private final Signal changed;
    private final Notice<Void> ended;
    private final Backoff retries = new Backoff();
    private GuardedWork running;
    private volatile Term latest;
    private SynodException problem;
    private boolean wasQueued;
    private boolean isClosed;
    private boolean hasEnded;

    Candidate(Core core, String path, LockOption.Values options, Work work) {
        core.shutdown.checkNotBegun();
        if (options.timeout != Clock.NEVER) {
            throw ErrorCode.BAD_ARGUMENT.error("a candidate has no timeout: close it instead");
        }
        this.core = core;
        this.path = Text.checkPath(path);
        this.options = options;
        this.work = work;
        options.onQueued = () -> {
            wasQueued = true;
            problem = null;
        };
        life = new Scope(core);
        changed = new Signal(core);
        ended = new Notice<>(
                core,
                "lead",
                path,
                scope -> scope.until(changed, () -> hasEnded)
                        .then(done -> problem == null ? Step.of(null) : Step.failed(problem)));
        campaign();
    }

    private void campaign() {
        Step.attempt(() -> GuardedWork.acquire(core, life, path, options)).onDone((granted, error) -> {
            boolean isTemporary =
                    wasQueued || SynodException.has(error, ErrorCode.QUOTA, ErrorCode.LIMIT, ErrorCode.NO_SPACE);
            if (error == null) {
                retries.reset();
                serve(granted);
            } else if (life.isCancelled() || core.shutdown.hasBegun() || !isTemporary) {
                end(error);
            } else {
                problem = error.named("campaign", path);
                life.sleep(retries.after(problem, core.threads)).onDone((slept, cancelled) -> campaign());
            }
        });
    }

    private void serve(GuardedWork granted) {
        running = granted;
        Term term = new Term(granted.contender);
        latest = term;
        Callable<Void> task = () -> {
            work.run(term);
            return null;
        };
        Job.spawn(core, () -> granted.call(task), (done, failure) -> {
            granted.end();
            resign(granted.contender, failure == null ? null : SynodException.of(failure));
        });
    }

    private void resign(Contender contender, SynodException failure) {
        SynodException cause = contender.hold.cause();
        if (cause == Contender.RELEASED) {
            end(failure);
            return;
        }
        // A write can be fenced before the watch reports the loss. The release then reveals it.
        boolean mayBeLost =
                cause != null || SynodException.has(failure, ErrorCode.FENCED) || SynodException.isOutage(failure);
        Scope scope = new Scope(core).limit(core.settings.requestTimeout);
        contender.unlock(scope).onDone((done, error) -> {
            scope.close();
            if (error == null || !mayBeLost || isClosed) {
                end(failure);
                return;
            }
            if (!core.shutdown.hasBegun()) {
                core.threads.warn(error.named("term", path).getMessage() + "; campaigning again");
            }
            campaign();
        });
    }

    private void end(SynodException failure) {
        hasEnded = true;
        problem = isClosed || failure == null ? null : failure.named("lead", path);
        if (problem != null && !core.shutdown.hasBegun()) {
            core.threads.warn(problem.getMessage());
        }
        life.close();
        changed.fire();
    }

    /** Returns the current term, or nothing if it does not lead. It reads the clock, as {@link Term#isHeld} does. */
    public Optional<Term> term() {
        return Optional.ofNullable(latest).filter(Term::isHeld);
    }

    /** Returns the refusal that it is retrying, or the failure that has ended it. */
    public Optional<SynodException> problem() {
        return Optional.ofNullable(core.read(() -> problem));
    }

    /** Waits until the candidate has ended. It throws a refusal, or the work's exception as the cause of its own. */
    public void await() {
        ended.await(Clock.NEVER);
    }

    /** Like {@link #await}, as a future. */
    public CompletableFuture<Void> whenEnded() {
        return ended.future();
    }

    private Operation<Void> closeCall() {
        Thread caller = Thread.currentThread();
        return new Operation<Void>(core, "resign", path, scope -> {
                    isClosed = true;
                    life.cancel(ErrorCode.CLOSED.error());
                    if (running != null) {
                        running.interrupt();
                    }
                    return scope.until(changed, () -> hasEnded || running != null && running.runsOn(caller))
                            .ignore(ErrorCode.CLOSED);
                })
                .unlimited();
    }

    /**
     * Stops campaigning. During a term it interrupts the work, waits for it to return, and resigns. On an interrupted
     * thread, and in the work itself, it takes effect without waiting.
     */
    @Override
    public void close() {
        closeCall().joinCleanup();
    }

    /** Like {@link #close}. Cancelling the future ends only the wait. */
    public CompletableFuture<Void> closeAsync() {
        return closeCall().future();
    }
}
