package synod;

import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/** A period in which the application may rely on a session or lease. It ends at the owner's deadline at the latest. */
final class Hold {
    final Owner owner;
    final Signal changed;
    final Notice<SynodException> ended;
    /** Runs after the end, once the application has had the owner's margin and the delay to stop. */
    final Runnable cleanup;
    /** A lock's delay, which the ensemble applies to an expiry but not to a release. */
    long delay;

    long cleanupAt;
    /** Takes the reason once, with or without the lock. */
    volatile Consumer<SynodException> onEnd = cause -> {};

    private final Set<Hold> all;
    private final AtomicReference<SynodException> reason = new AtomicReference<>();

    Hold(Core core, Owner owner, Runnable cleanup) {

        this.owner = owner;
        this.cleanup = cleanup;
        changed = new Signal(core);
        ended = new Notice<>(
                core, "wait", "", scope -> scope.await(changed, this::cause).map(shared -> shared.named("", "")));
        all = core.keepalives.holds;
        all.add(this);
        owner.holds.add(this);
        core.timers.wakeAt(owner.deadline);
    }

    void forget() {
        all.remove(this);
        owner.holds.remove(this);
    }

    void end(SynodException cause) {
        setReason(cause);
        changed.fire();
    }

    private void setReason(SynodException cause) {
        if (reason.compareAndSet(null, cause)) {
            onEnd.accept(cause);
        }
    }

    /** Returns why it has ended, or null. It needs no lock and reads the clock, so it is right even just after a pause. */
    SynodException cause() {
        if (reason.get() == null && owner.remaining() <= 0) {
            setReason(ErrorCode.NOT_RENEWED.error());
        }
        return reason.get();
    }
}
