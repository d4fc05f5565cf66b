package synod;

import java.time.Duration;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Modifies {@link SynodClient#lock}. An election takes only a delay and a timeout. */
public final class LockOption {
    static final class Values {
        int flags;
        long holders;
        long delay;
        long timeout = Clock.NEVER;
        byte[] value;
        Runnable onQueued = () -> {};

        Values(LockOption... options) {
            Stream.of(options).forEach(option -> option.change.accept(this));
        }

        boolean isExclusive() {
            return (flags & Wire.SHARED) == 0 && holders <= 1;
        }

        boolean isTry() {
            return (flags & Wire.TRY) != 0 || timeout <= 0;
        }

        Values forElection(byte[] candidate) {
            ErrorCode.BAD_ARGUMENT.require(
                    isExclusive() && value == null, "an election takes only the options delay and timeout");
            value(candidate).change.accept(this);
            return this;
        }
    }

    private final Consumer<Values> change;

    private LockOption(Consumer<Values> change) {
        this.change = change;
    }

    /** Holds the lock together with other shared holders, but never with an exclusive one. */
    public static LockOption shared() {
        return new LockOption(values -> values.flags |= Wire.SHARED);
    }

    /** Makes the lock a semaphore for this many holders. All contenders must give the same number. */
    public static LockOption holders(int count) {
        return new LockOption(values -> values.holders = count);
    }

    /** Keeps the lock unavailable for this long if this holder loses it instead of releasing it. */
    public static LockOption delay(Duration delay) {
        return new LockOption(values -> values.delay = Clock.nanos(delay));
    }

    /** Describes the holder, for "synod locks" and {@link SynodClient#leader}. */
    public static LockOption value(byte[] value) {
        byte[] copy = value == null ? null : value.clone();
        return new LockOption(values -> values.value = copy);
    }

    /** Fails with TIMEOUT if the lock is not granted in time. With zero, the call gets the lock if it is free. */
    public static LockOption timeout(Duration timeout) {
        return new LockOption(values -> values.timeout = Clock.nanos(timeout));
    }
}
