package synod;

import java.util.Arrays;

/** Chooses between the newest credentials and the last accepted ones. It has its own lock. */
final class Fallback {
    /** Null until a member has accepted a login. */
    private Identity accepted;

    private boolean hasAcceptedLogin;
    /** The latest new login that was rejected, or null. */
    private Identity rejected;

    private boolean usesAcceptedTls;

    private static boolean haveSameLogin(Identity one, Identity other) {
        return other != null
                && Arrays.equals(one.login(), other.login())
                && one.digest().equals(other.digest());
    }

    synchronized Identity choose(Identity newest) {
        Identity login = hasAcceptedLogin && haveSameLogin(newest, rejected) ? accepted : newest;
        Identity tls = usesAcceptedTls ? accepted : newest;
        return new Identity(
                tls.tls(), tls.certificate(), login.login(), login.digest(), login.usesAccessKey(), newest.parts());
    }

    /** The newest credentials may be valid by the next connection, so that tries them again. */
    synchronized void onAccepted(Identity identity) {
        accepted = identity;
        hasAcceptedLogin = true;
        rejected = null;
        usesAcceptedTls = false;
    }

    /** Reports whether the next connection has another login to try. */
    synchronized boolean onLoginRejected(Identity identity) {
        boolean isNew = accepted != null && !haveSameLogin(identity, accepted);
        rejected = isNew ? identity : null;
        hasAcceptedLogin &= isNew;
        return hasAcceptedLogin;
    }

    /**
     * Reports whether the next connection uses the accepted certificates instead of these. The fault may be the member's,
     * so the connections alternate.
     */
    synchronized boolean onTlsRejected(Identity identity) {
        usesAcceptedTls = accepted != null && !identity.certificate().equals(accepted.certificate());
        return usesAcceptedTls;
    }
}
