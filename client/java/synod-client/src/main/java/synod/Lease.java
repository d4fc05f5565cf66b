package synod;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Owns nodes like a session, but any client can renew it. This client does so until it is closed, detached or has ended,
 * also after an outage or a restore that it has survived.
 */
public final class Lease implements AutoCloseable {
    private final Core core;
    private final Owner owner;
    private final Notice<SynodException> ended;
    /** The latest. */
    private Hold hold;

    private boolean isReleased;

    private Lease(Core core, Owner owner) {
        this.core = core;
        this.owner = owner;
        ended = new Notice<>(core, "lease", "", scope -> scope.await(core.changed, () -> owner.ended));
    }

    static Step<Lease> keep(Core core, Scope scope, Owner owner) {
        core.checkOpen();
        if (owner.id == 0) {
            throw ErrorCode.NO_LEASE.error();
        }
        Lease lease = new Lease(core, owner);
        core.keepalives.keep(owner);
        core.timers.wake();
        return scope.await(core.changed, () -> {
                    SynodException.throwIfAny(owner.ended);
                    return lease.currentHold() == null ? null : lease;
                })
                .onFailure(error -> core.keepalives.end(owner, error));
    }

    /** Replaces a hold that has ended, once the lease has been renewed again. */
    private Hold currentHold() {
        if ((hold == null || hold.cause() != null) && owner.isSafe()) {
            hold = new Hold(core, owner, () -> {});
        }
        return hold;
    }

    /** Returns its unsigned ID, for {@link WriteOption#lease}. */
    public long id() {
        return owner.id;
    }

    /**
     * Returns nothing while the lease is certain to exist, and NOT_RENEWED while that is unknown. After its end, it
     * returns NO_LEASE or CLOSED.
     */
    public Optional<SynodException> problem() {
        return Optional.ofNullable(
                core.read(() -> SynodException.first(owner.ended, currentHold().cause())));
    }

    /** Returns a future that completes with the next problem. If the lease survives an outage, call it again. */
    public CompletableFuture<SynodException> whenLost() {
        return core.read(this::currentHold).ended.future();
    }

    /** Returns a future that completes with the reason when the client stops renewing the lease. */
    public CompletableFuture<SynodException> whenEnded() {
        return ended.future();
    }

    /** Stops renewing the lease, which then expires unless another client keeps it. A later close() has no effect. */
    public void detach() {
        core.locked(this::release);
    }

    /** Also ends the other objects that keepLease has returned for this lease. */
    private void release() {
        isReleased = true;
        core.keepalives.endLease(owner.id, ErrorCode.CLOSED.error());
    }

    private Operation<Void> closeCall() {
        return new Operation<>(core, "revoke lease", "", scope -> {
            if (isReleased || SynodException.has(owner.ended, ErrorCode.WRONG_CLUSTER)) { // the ID may now be another's
                return Step.of(null);
            }
            release();
            return scope.confirm(core.keepalives.revoke(owner.id)).discard();
        });
    }

    /** Revokes the lease, which deletes its nodes. Like {@link Lock#close}, it takes effect on an interrupted thread. */
    @Override
    public void close() {
        closeCall().joinCleanup();
    }

    /** Like {@link #close}. Cancelling the future ends only the wait. */
    public CompletableFuture<Void> closeAsync() {
        return closeCall().future();
    }
}
