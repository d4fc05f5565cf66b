package synod;

/** The kind of a {@link SynodException}. A write that fails with any code except UNKNOWN_OUTCOME has changed nothing. */
public enum ErrorCode {
    /** No such node. */
    NOT_FOUND(1, "no such node"),
    /** The node already exists. */
    EXISTS(2, "the node already exists"),
    /** The parent node does not exist. */
    NO_PARENT(3, "the parent node does not exist"),
    /** The node has children. */
    NOT_EMPTY(4, "the node has children"),
    /** A condition failed. */
    CONFLICT(5, "a condition failed"),
    /** The requested revision has been compacted. */
    COMPACTED(6, "the requested revision has been compacted"),
    /** The session has ended. */
    SESSION_ENDED(7, "the session has ended"),
    /** A node owned by a session or lease cannot have children. */
    NO_CHILDREN(8, "a node owned by a session or lease cannot have children"),
    /** No such lease or session. */
    NO_LEASE(9, "no such lease or session"),
    /** The lock or claim is not held with this fencing token. */
    FENCED(10, "the lock or claim is not held with this fencing token"),
    /** The lock is not held. */
    NOT_HELD(11, "the lock is not held"),
    /** The lock has another holder. */
    HELD(12, "the lock has another holder"),
    /** The node is not a lock. */
    NOT_A_LOCK(13, "the node is not a lock"),
    /** A resource limit is reached. */
    LIMIT(14, "a resource limit is reached"),
    /** Quota exceeded. */
    QUOTA(15, "quota exceeded"),
    /** Another connection has taken over the session. */
    SESSION_MOVED(16, "another connection has taken over the session"),
    /** The path is not valid. */
    BAD_PATH(20, "the path is not valid"),
    /** The path is below /synod, which is reserved for system nodes. */
    RESERVED(21, "/synod is reserved for system nodes"),
    /** The data or message exceeds the size limit. */
    TOO_LARGE(22, "the data or message exceeds the size limit"),
    /** An argument is out of range or conflicts with another. */
    BAD_ARGUMENT(23, "an argument is out of range or conflicts with another"),
    /** The message is malformed. */
    BAD_MESSAGE(24, "the message is malformed"),
    /** The server does not support this operation. */
    UNSUPPORTED(25, "the server does not support this operation"),
    /** The configuration is not valid. */
    BAD_CONFIG(26, "the configuration is not valid"),
    /** Protocol mismatch. */
    WRONG_PROTOCOL(30, "protocol mismatch"),
    /** The peer belongs to another cluster. */
    WRONG_CLUSTER(31, "the peer belongs to another cluster"),
    /** The session's secret is wrong. */
    WRONG_SECRET(34, "the session's secret is wrong"),
    /** The TLS handshake failed. */
    UNTRUSTED(35, "the TLS handshake failed"),
    /** Permission denied. */
    DENIED(36, "permission denied"),
    /** Authentication failed. */
    WRONG_LOGIN(37, "authentication failed"),
    /** The member is temporarily unable to serve the request. */
    RETRY(40, "the member is temporarily unable to serve the request"),
    /** Cannot reach a quorum of members. */
    NO_QUORUM(41, "cannot reach a quorum of members"),
    /** Too many requests or connections. */
    BUSY(42, "too many requests or connections"),
    /** The disk is nearly full: only reads and deletes are accepted. */
    NO_SPACE(43, "the disk is nearly full: only reads and deletes are accepted"),
    /** An earlier write of this session is missing. */
    OUT_OF_ORDER(44, "an earlier write of this session is missing"),
    /** The call has timed out. */
    TIMEOUT(45, "timed out"),
    /** The write may or may not have been applied. */
    UNKNOWN_OUTCOME(46, "the write may or may not have been applied"),
    /** The client or the object has been closed. */
    CLOSED(47, "closed"),
    /** The caller has given the call up. */
    CANCELLED(48, "cancelled"),
    /** I/O failed. */
    IO(60, "I/O failed"),
    /** The election has no leader. */
    NO_LEADER(-1, "the election has no leader"),
    /** The service has no usable instance. */
    NO_INSTANCE(-1, "the service has no usable instance"),
    /** Another client has registered this instance. */
    TAKEN_OVER(-1, "another client has registered this instance"),
    /** Another client has removed this instance. */
    REMOVED(-1, "another client has removed this instance"),
    /** The session or lease was not renewed in time. */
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
