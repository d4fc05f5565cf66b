package synod;

import java.util.concurrent.CompletableFuture;

/** Owns a client's ephemeral nodes. The client opens one at its first write, and another at the first after its end. */
public final class Session {
    private final Hold hold;

    private Session(Hold hold) {
        this.hold = hold;
    }

    static Session of(Core core, SessionState state) {
        if (state.handle == null || !state.handle.isValid()) {
            state.handle = new Session(new Hold(core, state, () -> {}));
        }
        return state.handle;
    }

    /** Returns its unsigned ID, which is the owner of its nodes. */
    public long id() {
        return hold.owner.id;
    }

    /**
     * Returns false once the session has ended or may soon expire. Call {@link SynodClient#session} again then: if the ID
     * is the same, the session and its nodes have survived.
     */
    public boolean isValid() {
        return hold.cause() == null;
    }

    /** Returns a future that completes with the reason when {@link #isValid} becomes false. */
    public CompletableFuture<SynodException> whenLost() {
        return hold.ended.future();
    }
}
