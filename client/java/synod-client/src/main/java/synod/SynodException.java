package synod;

import java.io.IOException;
import java.util.Arrays;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A failed call. Its {@link #code} says what happened, and its message and cause say why. */
public final class SynodException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** See {@link #code()}. */
    private final ErrorCode code;
    /** What the message adds to the code's text. */
    private final String detail;
    /** The name and path of the failed call, or empty. */
    private String call = "";
    /** See {@link #revision()}. */
    private long revision;

    private transient Op failedOp;

    /** Creates an error, for example for a test double. The detail may be empty. */
    public SynodException(ErrorCode code, String detail) {
        this(Objects.requireNonNull(code), Objects.requireNonNull(detail), null);
    }

    SynodException(ErrorCode code, String detail, Throwable cause) {
        super(null, cause);
        this.code = code;
        this.detail = detail;
    }

    /** Returns the kind of the error. */
    public ErrorCode code() {
        return code;
    }

    /** Returns the revision at which the error is true, such as that at which a node was missing, or else 0. */
    public long revision() {
        return revision;
    }

    /** Returns the operation that made a transaction fail, if one did. */
    public Optional<Op> failedOp() {
        return Optional.ofNullable(failedOp);
    }

    @Override
    public String getMessage() {
        String cause = getCause() == null ? "" : describe(getCause());
        return Stream.of(call, code.text, detail, cause)
                .filter(part -> !part.isEmpty())
                .collect(Collectors.joining(": "));
    }

    /** Reports whether the error, which may be null, or one of its causes has one of the codes. */
    static boolean has(Throwable error, ErrorCode... codes) {
        return error instanceof SynodException e && (Arrays.asList(codes).contains(e.code) || has(e.getCause(), codes));
    }

    /** Reports whether the same steps can succeed after an outage. */
    static boolean isOutage(Throwable error) {
        return has(error, ErrorCode.TIMEOUT, ErrorCode.UNKNOWN_OUTCOME, ErrorCode.SESSION_ENDED);
    }

    static SynodException of(Throwable error) {
        if (error instanceof SynodException known) {
            return known;
        }
        if ((error instanceof CompletionException || error instanceof ExecutionException) && error.getCause() != null) {
            return of(error.getCause());
        }
        return (error instanceof IOException ? ErrorCode.IO : ErrorCode.OTHER).causedBy(error);
    }

    /** Returns the first error that is not null, or null. */
    static SynodException first(SynodException one, SynodException other) {
        return one != null ? one : other;
    }

    static void throwIfAny(SynodException error) {
        if (error != null) {
            throw error;
        }
    }

    static String describe(Throwable error) {
        return error instanceof SynodException ? error.getMessage() : error.toString();
    }

    SynodException at(long responseRevision) {
        revision = responseRevision;
        return this;
    }

    SynodException in(Op op) {
        failedOp = op;
        return this;
    }

    /** Returns a copy that names the public call, and has the stack of the current thread. */
    SynodException named(String name, String path) {
        SynodException copy =
                new SynodException(code, detail, getCause()).at(revision).in(failedOp);
        copy.call = (name + " " + path).strip();
        return copy;
    }
}
