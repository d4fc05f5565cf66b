package synod;

import java.util.function.Consumer;

/** Modifies a read. By default a read sees every write that completed before it began, and needs a quorum. */
public final class ReadOption {
    static final class Values {
        int consistency = Wire.LINEARIZABLE;
        long revision;
        boolean hasData = true;

        Values(ReadOption... options) {
            for (ReadOption option : options) {
                option.change.accept(this);
            }
        }
    }

    private final Consumer<Values> change;

    private ReadOption(Consumer<Values> change) {
        this.change = change;
    }

    private static ReadOption consistency(int consistency, long revision) {
        return new ReadOption(values -> {
            values.consistency = consistency;
            values.revision = revision;
        });
    }

    /** Reads the member's own data, which may be out of date. It needs no quorum. */
    public static ReadOption local() {
        return consistency(Wire.LOCAL, 0);
    }

    /** Reads the member's own data, once that has reached the revision and all that this client has seen or written. */
    public static ReadOption atLeast(long revision) {
        return consistency(Wire.AT_LEAST, revision);
    }

    /** Omits the data of the nodes. */
    public static ReadOption withoutData() {
        return new ReadOption(values -> values.hasData = false);
    }
}
