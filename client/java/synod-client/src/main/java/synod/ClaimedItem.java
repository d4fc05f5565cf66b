package synod;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * One delivery of an item of a {@link WorkQueue}. Other consumers skip the item until its claim ends: with {@link #ack},
 * with {@link #close}, or with the client's session. It belongs to no thread.
 */
public final class ClaimedItem implements AutoCloseable {
    private static final SynodException ENDED = ErrorCode.FENCED.error("the claim has ended");

    private final Core core;
    private final SessionState session;
    private final Node item;
    private final long deliveries;
    private final Hold hold;
    /** By ack or close. */
    private volatile boolean isEnded;

    ClaimedItem(Core core, SessionState session, Node item, long deliveries) {
        this.core = core;
        this.session = session;
        this.item = item;
        this.deliveries = deliveries;
        hold = new Hold(core, session, () -> {});
    }

    /** Ends a claim of this session. An item that the program has not seen returns without a pause. */
    static Call nack(Core core, SessionState session, Node item, boolean isUnseen) {
        byte[] body = Wire.encode(item.path(), 0, null, List.of(), item.revision(), isUnseen);
        return core.requests.submit(Call.write(Wire.NACK, body, session).asCleanup());
    }

    /** Returns the path that put returned. It is the same for every delivery. */
    public String path() {
        return item.path();
    }

    /** Returns the item's data, or null if it has none. */
    public byte[] data() {
        return item.data();
    }

    /** Returns how often the item has been claimed, including this time. */
    public long deliveries() {
        return deliveries;
    }

    /** Returns the fencing token, which is higher for each delivery. */
    public long token() {
        return item.revision();
    }

    /** Returns the condition that this claim still lasts. */
    public Condition guard() {
        return Condition.guard(path(), token());
    }

    /**
     * Reports whether the claim is safe. It is false after ack and close, and once the session has ended or may soon expire:
     * so before the ensemble can deliver the item again, unless an operator intervenes. The claim may have survived, so close
     * it in any case.
     */
    public boolean isHeld() {
        return hold.cause() == null;
    }

    /** Returns a future that completes with the reason when {@link #isHeld} becomes false. */
    public CompletableFuture<SynodException> whenLost() {
        return hold.ended.future();
    }

    private void end() {
        if (isEnded) {
            throw ENDED;
        }
        isEnded = true;
        hold.end(ENDED);
        hold.forget();
    }

    /** Reports the end of the session as the end of the claim. */
    private static SynodException fenced(SynodException error) {
        return error.code() == ErrorCode.SESSION_ENDED ? ErrorCode.FENCED.causedBy(error) : error;
    }

    /** Never gives the write up. */
    private Step<Response> execute(Scope scope, Call call) {
        return scope.confirm(core.requests.submit(call.asCleanup())).handle((response, error) -> {
            if (error == null) {
                return Step.of(response);
            }
            return Step.failed(call.isFinished ? error : ErrorCode.UNKNOWN_OUTCOME.causedBy(error));
        });
    }

    private Step<List<Result>> acknowledge(Scope scope, Op[] ops) {
        Op ack = new Op(Wire.ACK, "ack", path(), Wire.encode(path(), 0, null, List.of(), token()));
        if (ops.length == 0) {
            return execute(scope, Call.write(ack.number, ack.body(), session)).map(_ -> List.of());
        }
        Txn txn = Txn.when(guard()).then(ops).then(ack);
        Call call = txn.toCall(session);
        return txn.outcomeOf(call, execute(scope, call))
                .map(outcome -> outcome.results().subList(0, ops.length));
    }

    private Operation<List<Result>> ackCall(Op[] ops) {
        return new Operation<>(core, "ack", path(), scope -> {
            end();
            return Step.attempt(() -> acknowledge(scope, ops)).handle((results, error) -> {
                if (error == null) {
                    return Step.of(results);
                }
                Call last = nack(core, session, item, false);
                if (error.code() == ErrorCode.UNKNOWN_OUTCOME) {
                    session.unconfirmed = last;
                }
                return Step.failed(fenced(error));
            });
        });
    }

    /**
     * Deletes the item, and executes the operations in the same transaction. So they take effect once, however often the
     * item is delivered. It fails with FENCED if the claim has ended. If an operation fails, the item is released.
     *
     * <p>After the request timeout, and on an interrupted thread, it throws UNKNOWN_OUTCOME, and the client keeps trying.
     */
    public List<Result> ack(Op... ops) {
        return ackCall(ops).join();
    }

    /** Like {@link #ack}, as a future. Cancelling that ends only the wait. */
    public CompletableFuture<List<Result>> ackAsync(Op... ops) {
        return ackCall(ops).future();
    }

    private Operation<Void> closeCall() {
        return new Operation<>(core, "release", path(), scope -> {
            if (isEnded) {
                return Step.of(null);
            }
            end();
            return scope.limit(session.remaining())
                    .confirm(nack(core, session, item, false))
                    .handle((_, error) -> error == null ? Step.of(null) : Step.failed(fenced(error)));
        });
    }

    /**
     * Returns the item to the queue, unless ack or close was called before. An item that returns more than once is delivered
     * after a growing pause. It waits like {@link Lock#close}, and throws FENCED if the claim had been lost.
     */
    @Override
    public void close() {
        if (!isEnded) {
            closeCall().joinCleanup();
        }
    }

    /** Like {@link #close}. Cancelling the future ends only the wait. */
    public CompletableFuture<Void> closeAsync() {
        return closeCall().future();
    }
}
