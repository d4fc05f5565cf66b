package synod;

import java.util.concurrent.CompletableFuture;

/**
 * One grant of a distributed lock. It belongs to no thread.
 *
 * <p>If the client is cut off, the lock counts as lost before the ensemble can grant it to another. Only an operator who
 * ends the session or deletes the contender does not wait for that. A process can still be paused between a check and a
 * write, so writes should carry the {@link #guard}.
 */
public sealed class Lock implements AutoCloseable permits Term {
    final Contender contender;
    private boolean isClosed;

    Lock(Contender contender) {
        this.contender = contender;
    }

    final String path() {
        return contender.path;
    }

    /** Returns the fencing token, which is higher than those of the lock's earlier grants. */
    public final long token() {
        return contender.token;
    }

    /** Returns the condition that this grant still lasts. */
    public final Condition guard() {
        return Condition.guard(path(), token());
    }

    /** Reports whether the lock is still held. It reads the clock, so it is right even just after a pause. */
    public final boolean isHeld() {
        return contender.hold.cause() == null;
    }

    /** Throws NOT_HELD, with the reason, unless the lock {@link #isHeld}. */
    public final void check() {
        if (!isHeld()) {
            throw Contender.notHeld(contender.hold.cause()).named("lock", path());
        }
    }

    /** Returns a future that completes with the reason when the lock is lost or released. */
    public final CompletableFuture<SynodException> whenLost() {
        return contender.hold.ended.future();
    }

    private Operation<Void> closeCall() {
        Thread caller = Thread.currentThread();
        return new Operation<>(contender.core, "unlock", path(), scope -> {
            contender.closer = caller;
            boolean wasClosed = isClosed;
            isClosed = true;
            return wasClosed ? Step.of(null) : contender.unlock(scope);
        });
    }

    /**
     * Releases the lock, and waits for the confirmation until the session's deadline or the request timeout. After
     * TIMEOUT, and on an interrupted thread, the release goes on in the background. It throws NOT_HELD if the lock had
     * been lost. Further calls have no effect.
     */
    @Override
    public final void close() {
        closeCall().joinCleanup();
    }

    /** Like {@link #close}. Cancelling the future ends only the wait. */
    public final CompletableFuture<Void> closeAsync() {
        return closeCall().future();
    }
}
