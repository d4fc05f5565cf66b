package synod;

import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** What a registration knows about its record, from its reads, its writes and its watch. It does no I/O. */
final class Observations {
    /** The instance that the application wants. */
    Instance instance;
    /** The sessions in which it has tried to write. */
    final Set<Long> sessions = new HashSet<>();

    /** The newest known state of the record. Its owner is 0 for a suspect. */
    long revision;

    boolean exists;
    long owner;

    /** The latest owner was another process. */
    boolean isStandby;
    /** Another process may stand by. */
    boolean isShared;
    /** The application has set the option "shared". */
    final boolean isWorker;

    boolean isSelfDrained;
    boolean isOperatorDrained;
    String maintenance = "";
    /** TAKEN_OVER or REMOVED, once that was observed. */
    SynodException dismissal;

    private final boolean mayStandBy;
    private boolean isOwnerLeaving;

    Observations(boolean mayStandBy, boolean isWorker) {
        this.isWorker = isWorker;
        this.mayStandBy = mayStandBy;
    }

    /** Notes what a later read would miss: a drain that has expired, a short-lived successor, the cause of a deletion. */
    void onEvent(Event event) {
        if (event.isState()) {
            revision = 0; // revisions may have restarted
            if (event.nodes().isEmpty()) {
                note(event.revision(), false, 0, false);
            }
        }
        for (Node node : event.nodes()) {
            onRecord(
                    InstanceRecord.decode(instance.id(), node.data()),
                    node.stat().owner(),
                    node.stat().modified());
        }
        for (Change change : event.changes()) {
            if (change.kind() == Change.Kind.DELETED) {
                onDeletion(change);
            } else {
                onRecord(InstanceRecord.decode(instance.id(), change.data()), change.owner(), change.revision());
            }
        }
    }

    private void note(long at, boolean isPresent, long by, boolean isLeaving) {
        revision = at;
        exists = isPresent;
        owner = by;
        isOwnerLeaving = isLeaving;
    }

    void onRecord(InstanceRecord stored, long by, long at) {
        if (at < revision) {
            return;
        }
        boolean isForeign = by != 0 && !sessions.contains(by);
        if (isForeign && !canStandBy(stored, by)) {
            dismissal = ErrorCode.TAKEN_OVER.error();
        } else {
            followDrain(stored);
        }
        if (by != 0) {
            isStandby = isForeign;
            isShared |= isForeign || stored.has(InstanceRecord.Sharing.STANDBY);
        }
        note(at, true, by, stored.has(InstanceRecord.Sharing.LEAVING));
    }

    private void onDeletion(Change change) {
        if (change.revision() < revision) {
            return;
        }
        boolean isDeparture = isStandby && isOwnerLeaving && change.owner() != 0;
        boolean isOwnSuspect = !isStandby && change.owner() == 0;
        if (change.cause() == Change.Cause.REQUEST && !isDeparture && !isOwnSuspect) {
            dismissal = SynodException.first(dismissal, ErrorCode.REMOVED.error());
        }
        note(change.revision(), false, 0, false);
    }

    boolean hasSameEndpoint(InstanceRecord stored) {
        return stored.instance != null && stored.instance.endpoint().equals(instance.endpoint());
    }

    /** A drained process does not stand by for the copy that replaces it, because it would drain the instance again. */
    private boolean canStandBy(InstanceRecord stored, long by) {
        boolean isReplacement = isOperatorDrained && stored.health() != Health.DRAINING && by != owner;
        return mayStandBy && hasSameEndpoint(stored) && !isReplacement && (isWorker || !isSelfDrained);
    }

    /** Takes an operator's drain, or its end, from a record. An owner that is leaving may have missed the drain. */
    private void followDrain(InstanceRecord stored) {
        if (stored.health() == Health.DRAINING && !stored.has(InstanceRecord.Sharing.OWN_DRAIN)) {
            isOperatorDrained = true;
            maintenance = Text.orElse(stored.maintenance, maintenance);
        } else if (stored.instance != null && !stored.has(InstanceRecord.Sharing.LEAVING) && !isSelfDrained) {
            isOperatorDrained = false;
            maintenance = "";
        }
    }

    /** Reports whether an error only says that the instance of a process that drains itself has another owner. */
    boolean hasLeftToOthers(SynodException error) {
        return isSelfDrained && SynodException.has(error, ErrorCode.TAKEN_OVER);
    }

    /** Returns the record that this process would write. */
    InstanceRecord wanted(List<Checker> checkers) {
        InstanceRecord wanted = new InstanceRecord(instance);
        Health health = instance.health();
        for (Checker checker : checkers) {
            checker.addFailure(wanted.failures);
            if (instance.health().takesTraffic() && checker.health().compareTo(health) > 0) {
                health = checker.health();
            }
        }
        wanted.instance = instance.withHealth(isSelfDrained || isOperatorDrained ? Health.DRAINING : health);
        wanted.undrained = isOperatorDrained && !isSelfDrained ? health : null;
        wanted.maintenance = maintenance;
        if (isShared) {
            wanted.sharing.add(InstanceRecord.Sharing.STANDBY);
        }
        boolean isOwnDrain = isSelfDrained && !isOperatorDrained;
        if (isWorker || isOwnDrain && isShared) { // a standby that was too slow for the offer takes a draining record
            wanted.sharing.add(InstanceRecord.Sharing.EXPECTED);
        }
        if (isOwnDrain) {
            wanted.sharing.add(InstanceRecord.Sharing.OWN_DRAIN);
        }
        return wanted;
    }
}
