package synod;

import java.util.Optional;

/**
 * A change of a client's connection or session. See {@link SynodClient#onStatusChange}.
 *
 * @param kind what has happened
 * @param reason why the connection or the session was lost
 */
public record StatusChange(Kind kind, Optional<SynodException> reason) {
    /** What has happened. */
    public enum Kind {
        /** The client is connected and logged in, for the first time or again. */
        CONNECTED,
        /** The connection has ended, or its member does not respond. The session may survive that. */
        DISCONNECTED,
        /** The session has expired or was removed, with its locks and ephemeral nodes. The next write opens a new one. */
        SESSION_ENDED
    }
}
