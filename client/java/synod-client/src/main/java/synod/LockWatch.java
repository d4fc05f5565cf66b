package synod;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The one watch that follows the contenders of a session. A contender that it cannot follow gets a watch of its own. The
 * rules are in "Locks" in docs/internals/protocol.md.
 */
final class LockWatch {
    /** Null unless it is open. */
    private Subscription subscription;
    /** By the path of their node. */
    private final Map<String, Contender> contenders = new HashMap<>();

    /** Requests the watch if it is missing, so that it leaves together with the next ACQUIRE. */
    void open(Core core, SessionState session) {
        if (subscription == null) {
            subscription = new Subscription(core, "/");
            subscription.scope = Subscription.OWNED;
            subscription.flags = Subscription.LOCKS;
            subscription.session = session;
            subscription.onEvent = (event, size) -> onEvent(event);
            subscription.onEnd = this::onEnd;
            subscription.open();
        }
    }

    /** Continues on a connection that has just been bound to the session. */
    void resume() {
        if (subscription != null) {
            subscription.request();
        }
    }

    void end(SynodException reason) {
        if (subscription != null) {
            subscription.end(reason);
        }
    }

    /** Follows a contender, if the watch is running and has not passed a change of its node. */
    boolean add(Contender contender) {
        if (subscription == null || !subscription.isRunning() || subscription.from > contender.from) {
            return false;
        }
        contenders.put(contender.node, contender);
        return true;
    }

    void remove(Contender contender) {
        contenders.remove(contender.node, contender);
    }

    /** Skips what precedes a contender, because an earlier one can have had the same path. */
    private void onEvent(Event event) {
        for (Change change : event.changes()) {
            Contender contender = contenders.get(change.path());
            if (contender != null && change.revision() >= contender.from) {
                contender.onChange(change);
            }
        }
        if (event.isState()) {
            List.copyOf(contenders.values()).stream()
                    .filter(contender -> event.revision() >= contender.from)
                    .forEach(contender -> contender.onState(event.nodes()));
        }
    }

    /** Gives each contender its own watch, which is refused only if that contender is the reason. */
    private void onEnd(SynodException reason) {
        List<Contender> followed = List.copyOf(contenders.values());
        long next = subscription.from;
        subscription = null;
        contenders.clear();
        for (Contender contender : followed) {
            if (contender.core.shutdown.hasBegun()) {
                contender.lose(reason);
            }
            contender.watchAlone(Math.max(contender.from, next));
        }
    }
}
