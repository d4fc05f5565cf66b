package synod;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A first-in, first-out queue of work. {@link #claim} delivers each item at least once, and {@link #take} at most once.
 * Like a lock, an item is not available as a future, because one that is dropped would keep it.
 */
public final class WorkQueue {
    private final Core core;
    private final String path;

    WorkQueue(Core core, String path) {
        this.core = core;
        this.path = path;
    }

    /** Returns {@link #put} as an operation of a {@link Txn}, or of {@link ClaimedItem#ack}. */
    public Op putOp(byte[] data, Condition... conditions) {
        String prefix = path.equals("/") || path.isEmpty() ? path : path + "/"; // the empty path must stay invalid
        Stream<WriteOption> flags = Stream.of(WriteOption.sequential(), WriteOption.parents());
        return Op.create(
                prefix + "item-",
                data,
                Stream.concat(flags, Stream.of(conditions)).toArray(WriteOption[]::new));
    }

    private Operation<String> putCall(Op op) {
        return new Operation<>(
                core, "put", path, scope -> op.execute(scope, null).map(Result::path));
    }

    /** Appends an item if the conditions hold, and returns its path. */
    public String put(byte[] data, Condition... conditions) {
        return putCall(putOp(data, conditions)).join();
    }

    /** Like {@link #put}, as a future. */
    public CompletableFuture<String> putAsync(byte[] data, Condition... conditions) {
        return putCall(putOp(data, conditions)).future();
    }

    /** A timeout of 0 means a try, which has the request timeout. */
    private <T> T receive(String name, long timeout, Function<QueueWait, Step<T>> steps) {
        Operation<T> operation =
                new Operation<>(core, name, path, scope -> steps.apply(new QueueWait(core, scope, path, timeout > 0)));
        return (timeout > 0 ? operation.timeout(timeout) : operation).join();
    }

    /**
     * Waits until it has claimed the first free item, also through outages and lost sessions. After an error, such as
     * CANCELLED for an interrupt, nothing stays claimed. A call that waits uses a watch, and fails with LIMIT if it cannot
     * have one.
     */
    public ClaimedItem claim() {
        return receive("claim", Clock.NEVER, QueueWait::claim);
    }

    /** Like {@link #claim()}, but fails with TIMEOUT after this time. A timeout of zero still gets a free item. */
    public ClaimedItem claim(Duration timeout) {
        return receive("claim", Clock.nanos(timeout), QueueWait::claim);
    }

    /**
     * Waits like {@link #claim()}, but deletes the item, so it is lost if the program fails before it has handled it. After
     * UNKNOWN_OUTCOME, the client puts back an item that it has deleted, unless the session has ended or the item had an ACL
     * or a lifetime.
     */
    public Node take() {
        return receive("take", Clock.NEVER, QueueWait::take);
    }

    /** Like {@link #take()}, but fails with TIMEOUT after this time. A timeout of zero still gets a free item. */
    public Node take(Duration timeout) {
        return receive("take", Clock.nanos(timeout), QueueWait::take);
    }
}
