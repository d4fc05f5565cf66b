package synod;

/** The kind of a {@link SynodException}. A write that fails with any code except UNKNOWN_OUTCOME has changed nothing. */
public enum ErrorCode {
    NOT_FOUND(1, "no such node"),
    EXISTS(2, "the node already exists"),
    NO_PARENT(3, "the parent node does not exist"),
    NOT_EMPTY(4, "the node has children"),
    CONFLICT(5, "a condition failed"),
    COMPACTED(6, "the requested revision has been compacted"),
    SESSION_ENDED(7, "the session has ended"),
    NO_CHILDREN(8, "a node owned by a session or lease cannot have children"),
    NO_LEASE(9, "no such lease or session"),
    FENCED(10, "the guard's lock is not held with this fencing token"),
    NOT_HELD(11, "the lock is not held"),
    HELD(12, "the lock has another holder"),
    NOT_A_LOCK(13, "the node is not a lock"),
    LIMIT(14, "a resource limit is reached"),
    QUOTA(15, "quota exceeded"),
    SESSION_MOVED(16, "another connection has taken over the session"),
    BAD_PATH(20, "the path is not valid"),
    RESERVED(21, "/synod is reserved for system nodes"),
    TOO_LARGE(22, "the data or message exceeds the size limit"),
    BAD_ARGUMENT(23, "an argument is out of range or conflicts with another"),
    BAD_MESSAGE(24, "the message is malformed"),
    UNSUPPORTED(25, "the server does not support this operation"),
    BAD_CONFIG(26, "the configuration is not valid"),
    WRONG_PROTOCOL(30, "protocol mismatch"),
    WRONG_CLUSTER(31, "the peer belongs to another cluster"),
    WRONG_SECRET(34, "the session's secret is wrong"),
    UNTRUSTED(35, "the TLS handshake failed"),
    DENIED(36, "permission denied"),
    WRONG_LOGIN(37, "authentication failed"),
    RETRY(40, "the member is temporarily unable to serve the request"),
    NO_QUORUM(41, "cannot reach a quorum of members"),
    BUSY(42, "too many requests or connections"),
    NO_SPACE(43, "the disk is nearly full: only reads and deletes are accepted"),
    OUT_OF_ORDER(44, "an earlier write of this session is missing"),
    TIMEOUT(45, "timed out"),
    UNKNOWN_OUTCOME(46, "the write may or may not have been applied"),
    CLOSED(47, "closed"),
    CANCELLED(48, "cancelled"),
    IO(60, "I/O failed"),
    NO_LEADER(-1, "the election has no leader"),
    NO_INSTANCE(-1, "the service has no usable instance"),
    TAKEN_OVER(-1, "another client has registered this instance"),
    REMOVED(-1, "another client has removed this instance"),
    NOT_RENEWED(-1, "the session or lease was not renewed in time"),
    /** An error that this library does not know, or an exception of the application's own code, which is the cause. */
    OTHER(-1, "failed");

    private final int number;
    final String text;

    ErrorCode(int number, String text) {
        this.number = number;
        this.text = text;
    }

    /** Returns the number in the wire protocol, or -1 for an error that only this library reports. */
    public int number() {
        return number;
    }

    SynodException error() {
        return error("", null);
    }

    SynodException error(String detail) {
        return error(detail, null);
    }

    SynodException error(String detail, Throwable cause) {
        return new SynodException(this, detail, cause);
    }

    /** Throws this error unless the condition holds. */
    void require(boolean condition, String detail) {
        if (!condition) {
            throw error(detail);
        }
    }

    SynodException causedBy(Throwable cause) {
        return error("", cause);
    }

    static SynodException fromWire(long number, String message) {
        for (ErrorCode code : values()) {
            if (code.number == number) {
                return code.error(message);
            }
        }
        return OTHER.error("error " + number + (message.isEmpty() ? "" : ": " + message));
    }
}
