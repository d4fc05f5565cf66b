package synod;

import java.util.concurrent.CompletableFuture;

/** One period of leadership. An election is an exclusive lock with the candidate's value, so closing the term resigns. */
public final class Term extends Lock {
    Term(Contender contender) {
        super(contender);
    }

    private Operation<Void> proclaimCall(byte[] value) {
        Op op = Op.set(contender.node, value, guard());
        return new Operation<>(
                contender.core,
                "proclaim",
                path(),
                scope -> op.execute(scope, null)
                        .recover(error -> Step.failed(ErrorCode.FENCED.error()), ErrorCode.NOT_FOUND)
                        .discard());
    }

    /** Changes the leader's value. After the term it fails with FENCED. */
    public void proclaim(byte[] value) {
        proclaimCall(value).join();
    }

    /** Like {@link #proclaim}, as a future. */
    public CompletableFuture<Void> proclaimAsync(byte[] value) {
        return proclaimCall(value).future();
    }
}
