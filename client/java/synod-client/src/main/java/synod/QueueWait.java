package synod;

import java.util.List;
import java.util.function.Supplier;

/** The steps of one claim or take. The member picks the item, and tells a waiting call when it is its turn to ask. */
final class QueueWait {
    private static final int QUEUE_LEVEL = 9; // the feature level that can acknowledge a claim
    private static final int RETRY_NOW = 2; // the member has stopped its search for a free item early
    private static final int ACL_SUMMARY = 16; // an index in a stat
    private static final SynodException NO_LONGER_WAITING = ErrorCode.CLOSED.error();

    private final Core core;
    private final Scope scope;
    private final String path;
    private final boolean waits;
    private final Signal changed;
    /** Null until the call has to wait. */
    private Subscription turns;
    /** It is kept if it arrives while a request is in flight. */
    private boolean hasTurn;
    /** Why the subscription has ended, or null. */
    private SynodException failure;

    QueueWait(Core core, Scope scope, String path, boolean waits) {
        this.core = core;
        this.scope = scope;
        this.path = Text.checkPath(path);
        this.waits = waits;
        changed = new Signal(core);
    }

    /** Returns null if there was no free item. */
    private static Node itemOf(Response response) {
        String item = response.result().text(0);
        return item.isEmpty()
                ? null
                : Node.decode(item, response.revision(), response.result().array(1), 0);
    }

    Step<Node> take() {
        return repeat(() -> {
            Call call = Call.write(Wire.TAKE, Wire.encode(path, 0, null, List.of()), null);
            call.onLate = this::putBack;
            return scope.send(call).then(response -> {
                Node item = response.decodeWritten(_ -> itemOf(response));
                return item == null ? awaitTurn(response) : Step.of(item);
            });
        });
    }

    /** Restores an item that was taken for a caller that has given up. A copy would lose an ACL or a lifetime. */
    private void putBack(Response late) {
        Node item = itemOf(late);
        boolean hasAcl = late.result().array(1).array(0).number(ACL_SUMMARY) != 0;
        if (item != null && item.stat().kind() == Stat.Kind.PERSISTENT && !hasAcl) {
            Call call =
                    Call.write(Wire.CREATE, Op.create(item.path(), item.data()).body(), null);
            core.requests.submit(call.asCleanup()).onFinish((_, error) -> {
                if (error != null) {
                    core.threads.warn(error.named("put back", item.path()).getMessage());
                }
            });
        }
    }

    Step<ClaimedItem> claim() {
        return repeat(() -> {
            Call call = Call.write(Wire.CLAIM, Wire.encode(path, 0, null, List.of(), QUEUE_LEVEL), null);
            call.level = QUEUE_LEVEL;
            call.onLate = late -> releaseUnseen(call.session, itemOf(late));
            return scope.send(call)
                    // A claim with an unknown outcome is released, or has ended with its session.
                    .recover(unknown -> Step.failed(SynodException.of(unknown.getCause())), ErrorCode.UNKNOWN_OUTCOME)
                    .then(response -> accept(call.session, response));
        });
    }

    /** A claim that arrives after the session's deadline counts only after the next renewal. */
    private Step<ClaimedItem> accept(SessionState session, Response response) {
        Node item = itemOf(response);
        if (item == null) {
            return awaitTurn(response);
        }
        return scope.await(core.changed, () -> {
                    core.checkOpen();
                    SynodException.throwIfAny(session.ended);
                    return session.isSafe()
                            ? new ClaimedItem(
                                    core, session, item, response.result().number(2))
                            : null;
                })
                .onFailure(_ -> releaseUnseen(session, item));
    }

    private void releaseUnseen(SessionState session, Node item) {
        if (item != null) {
            ClaimedItem.nack(core, session, item, true);
        }
    }

    /** Repeats an attempt until it has a result, in the next session if its own has ended before it had any effect. */
    private <T> Step<T> repeat(Supplier<Step<T>> attempt) {
        Backoff pauses = new Backoff();
        Supplier<Step<T>> round = () -> attempt.get()
                .recover(
                        error -> error.code() == ErrorCode.SESSION_ENDED
                                ? scope.sleep(pauses.next()).map(_ -> null)
                                : Step.failed(error),
                        ErrorCode.SESSION_ENDED);
        return Step.repeat(round).handle((result, error) -> {
            if (turns != null) {
                turns.end(NO_LONGER_WAITING);
            }
            return error == null ? Step.of(result) : Step.failed(error);
        });
    }

    /** Results in null when it is time to ask again, after a response without an item. */
    private <T> Step<T> awaitTurn(Response empty) {
        if (empty.result().number(3) == RETRY_NOW) {
            return Step.of(null);
        }
        if (!waits) {
            return Step.failed(ErrorCode.TIMEOUT.error("the queue has no free item"));
        }
        if (turns == null) {
            subscribe(empty.revision() + 1);
        }
        return scope.until(changed, () -> {
                    SynodException.throwIfAny(failure);
                    return hasTurn;
                })
                .map(_ -> {
                    hasTurn = false;
                    return null;
                });
    }

    private void subscribe(long from) {
        turns = new Subscription(core, path);
        turns.scope = Subscription.QUEUE;
        turns.consistency = Wire.AT_LEAST;
        turns.from = from;
        turns.onEvent = (_, _) -> {
            hasTurn = true;
            changed.fire();
        };
        turns.onEnd = error -> {
            failure = error;
            changed.fire();
        };
        turns.open();
    }
}
