package synod;

import static synod.Clock.MILLISECOND;

import java.io.IOException;
import java.util.Arrays;
import java.util.Map;

/**
 * Brings the record of a registration up to date once. It reads the record, and writes it on the condition that it is
 * unchanged, so it overwrites neither a drain nor a successor. Only the first write replaces whatever it finds.
 */
final class Reconciler {
    private static final long UNUSABLE_DELAY =
            100 * MILLISECOND; // for which such a standby leaves the record to others
    private static final Condition IS_MISSING = Condition.missing("");

    final String path;

    private final Core core;
    private final Publisher publisher;
    private final Observations seen;
    private final Op createService;
    /** Null until the first write. */
    private Subscription subscription;
    /** The session, data and revision of the latest successful write. */
    private SessionState writer;

    private byte[] written;
    private long writtenAt;
    /** It has stood by from the start. */
    private boolean hasJoined;

    Reconciler(Core core, Publisher publisher, String path) {
        this.core = core;
        this.publisher = publisher;
        this.path = path;
        seen = publisher.seen;
        createService = Op.create(
                publisher.servicePath, null, WriteOption.parents(), WriteOption.kind(Stat.Kind.SERVICE, 0, 0));
    }

    boolean hasWritten() {
        return writer != null;
    }

    /** Repeats the steps while other writers interfere. */
    Step<Void> converge(Scope scope) {
        return Step.repeat(() -> core.sessions
                        .await(scope)
                        .then(session -> reconcile(scope, session))
                        .map(done -> true)
                        .recover(error -> createService.execute(scope, null).map(created -> null), ErrorCode.NO_PARENT)
                        .ignore(ErrorCode.CONFLICT, ErrorCode.EXISTS, ErrorCode.NOT_FOUND, ErrorCode.SESSION_ENDED))
                .discard();
    }

    private Step<Void> reconcile(Scope scope, SessionState session) {
        if (seen.sessions.add(session.id)) {
            seen.revision = 0; // the ensemble may have been recreated
        }
        if (writer == null && !seen.isWorker) { // most instances are new, which saves the read
            return store(scope, session, IS_MISSING).recover(error -> read(scope, session), ErrorCode.CONFLICT);
        }
        return isWantedWritten(session) && isWatching() && seen.revision == writtenAt
                ? Step.of(null)
                : read(scope, session);
    }

    private boolean isWantedWritten(SessionState session) {
        return writer == session && Arrays.equals(written, publisher.wanted().encode());
    }

    private Step<Void> read(Scope scope, SessionState session) {
        return new Reads(core, scope).get(path).handle((node, error) -> {
            if (SynodException.has(error, ErrorCode.NOT_FOUND)) {
                return create(scope, session, error.revision());
            }
            SynodException.throwIfAny(error);
            return update(scope, session, node);
        });
    }

    private Step<Void> update(Scope scope, SessionState session, Node node) {
        InstanceRecord stored = InstanceRecord.decode(seen.instance.id(), node.data());
        Stat stat = node.stat();
        boolean isForeign = stat.kind() != Stat.Kind.SUSPECT && !seen.sessions.contains(stat.owner());
        if (writer == null && !hasJoined) {
            boolean isPeer = isForeign && stat.kind() == Stat.Kind.EPHEMERAL && seen.hasSameEndpoint(stored);
            seen.isShared |= isPeer;
            hasJoined = isPeer && shouldJoin(stored);
            if (!hasJoined) {
                // The ensemble may pass an operator's drain on to the new record, so that is read again.
                return store(scope, session, Condition.unchanged(node))
                        .then(done -> stored.health() == Health.DRAINING ? read(scope, session) : Step.of(null));
            }
            watch(node.revision() + 1);
        }
        seen.onRecord(stored, stat.owner(), stat.modified());
        publisher.changed.fire();
        SynodException.throwIfAny(seen.dismissal);
        if (isForeign) {
            return stat.kind() == Stat.Kind.EPHEMERAL
                    ? standBy(scope, session, node, stored)
                    : Step.failed(ErrorCode.TAKEN_OVER.error());
        }
        if (stat.owner() == session.id && shouldOffer(stored)) {
            return offer(scope, session, node, stored);
        }
        boolean hasWantedState = stored.health() == publisher.wanted().health() || stored.hasHostCheck;
        return stat.owner() == session.id && hasWantedState && isWantedWritten(session)
                ? Step.of(null)
                : store(scope, session, Condition.unchanged(node));
    }

    /** A new worker neither takes a usable instance out of service, nor ends an operator's drain of the others. */
    private boolean shouldJoin(InstanceRecord stored) {
        if (!seen.isWorker || !stored.has(InstanceRecord.Sharing.EXPECTED)) {
            return false;
        }
        return stored.health() == Health.DRAINING && !stored.has(InstanceRecord.Sharing.OWN_DRAIN)
                ? stored.has(InstanceRecord.Sharing.STANDBY)
                : stored.takesTraffic() && !publisher.wanted().takesTraffic();
    }

    private boolean shouldOffer(InstanceRecord stored) {
        return seen.isShared
                && seen.isSelfDrained
                && stored.takesTraffic()
                && !stored.has(InstanceRecord.Sharing.LEAVING);
    }

    /** Lets another worker take the record before this one's drain is written, so that callers see no gap. */
    private Step<Void> offer(Scope scope, SessionState session, Node node, InstanceRecord stored) {
        stored.sharing.add(InstanceRecord.Sharing.LEAVING);
        long until = Clock.now() + Publisher.HANDOVER_LIMIT;
        core.timers.at(until, publisher.changed::fire);
        written = null;
        return Op.set(path, stored.encode(), Condition.unchanged(node))
                .execute(scope, session)
                .then(offered -> scope.until(publisher.changed, () -> seen.owner != session.id || Clock.now() >= until))
                .then(waited -> read(scope, session))
                .recover(
                        error -> store(scope, session, Condition.unchanged(node)),
                        ErrorCode.TOO_LARGE,
                        ErrorCode.QUOTA,
                        ErrorCode.NO_SPACE);
    }

    /** Takes another process's record if that leaves or has failed, and otherwise makes itself known. */
    private Step<Void> standBy(Scope scope, SessionState session, Node node, InstanceRecord stored) {
        InstanceRecord wanted = publisher.wanted();
        Condition isUnchanged = Condition.unchanged(node);
        boolean isExpected = stored.has(InstanceRecord.Sharing.EXPECTED);
        if (stored.has(InstanceRecord.Sharing.LEAVING)
                || isExpected && wanted.takesTraffic() && (writer == null || !stored.takesTraffic())) {
            boolean yields = !wanted.takesTraffic() && !seen.isOperatorDrained;
            return scope.sleep(yields ? UNUSABLE_DELAY : 0).then(slept -> store(scope, session, isUnchanged));
        }
        // The owner of a draining record could take the change for an operator's drain.
        boolean mayConfuse =
                stored.health() == Health.DRAINING && (stored.has(InstanceRecord.Sharing.OWN_DRAIN) || !isExpected);
        if (mayConfuse || !stored.sharing.add(InstanceRecord.Sharing.STANDBY)) {
            return Step.of(null);
        }
        try {
            Map<String, Object> fields = Json.parseObject(node.data());
            fields.put("sharing", stored.encodeSharing());
            return Op.set(path, Json.encode(fields), isUnchanged)
                    .execute(scope, session)
                    .discard();
        } catch (IOException e) {
            return Step.failed(ErrorCode.BAD_MESSAGE.causedBy(e));
        }
    }

    /** Writes the record, which was missing at a revision, unless an operator has removed it. */
    private Step<Void> create(Scope scope, SessionState session, long missingAt) {
        // Only the watch knows the cause of the deletion, and it can be behind the read.
        return scope.until(publisher.changed, () -> {
                    SynodException.throwIfAny(seen.dismissal);
                    return !seen.exists || seen.revision > missingAt || !isWatching();
                })
                .then(known -> {
                    if (writer != session || seen.isStandby) {
                        return store(scope, session, IS_MISSING);
                    }
                    // If the session still executes a write, it has outlived its record.
                    return Call.FILLER
                            .execute(scope, session)
                            .ignore(ErrorCode.NOT_FOUND, ErrorCode.CONFLICT, ErrorCode.DENIED)
                            .then(executed -> Step.failed(ErrorCode.REMOVED.error()));
                });
    }

    private Step<Void> store(Scope scope, SessionState session, Condition condition) {
        InstanceRecord wanted = publisher.wanted();
        byte[] data = wanted.encode();
        written = null;
        return put(scope, session, data, condition)
                .recover(
                        error -> { // the state matters more than its reasons
                            wanted.maintenance = "";
                            wanted.failures.clear();
                            return put(scope, session, wanted.encode(), condition);
                        },
                        ErrorCode.TOO_LARGE,
                        ErrorCode.QUOTA,
                        ErrorCode.NO_SPACE)
                .map(revision -> {
                    writer = session;
                    written = data;
                    writtenAt = revision;
                    seen.onRecord(wanted, session.id, writtenAt);
                    if (subscription == null && publisher.ended == null) {
                        watch(writtenAt + 1);
                    }
                    return null;
                });
    }

    /**
     * Returns the revision of the write. A missing record is created together with its service. If that is refused, a
     * plain write follows: it needs no permission on the service's node, and its error has a message.
     */
    private Step<Long> put(Scope scope, SessionState session, byte[] data, Condition condition) {
        if (data.length > Json.MAX_BYTES) {
            return Step.failed(ErrorCode.TOO_LARGE.error());
        }
        Op put = Op.put(path, data, WriteOption.ephemeral(), condition);
        if (condition != IS_MISSING) {
            return put.execute(scope, session).map(Result::revision);
        }
        Txn txn = Txn.when(Condition.exists(publisher.servicePath)).then(put).otherwise(createService, put);
        return txn.execute(scope, session).handle((outcome, error) -> {
            if (error == null) {
                return Step.of(outcome.revision());
            }
            return SynodException.isOutage(error) || SynodException.has(error, ErrorCode.CONFLICT)
                    ? Step.failed(error)
                    : put.execute(scope, session).map(Result::revision);
        });
    }

    private boolean isWatching() {
        return subscription != null && subscription.isOpen();
    }

    /** Follows the record from a revision on, or from its current state if that is 0. */
    private void watch(long from) {
        subscription = new Subscription(core, path);
        subscription.flags = Subscription.WITH_DATA | Subscription.INITIAL;
        subscription.from = from;
        subscription.onEvent = (event, size) -> {
            seen.onEvent(event);
            publisher.wake();
        };
        subscription.onEnd = reason -> publisher.wake();
        subscription.open();
    }

    /** Opens the watch again if it has ended, and reports whether it had. */
    boolean rewatch() {
        boolean hasEnded = subscription != null && !subscription.isOpen();
        if (hasEnded) {
            watch(0);
        }
        return hasEnded;
    }

    void stop() {
        if (subscription != null) {
            subscription.end(ErrorCode.CLOSED.error());
        }
    }
}
