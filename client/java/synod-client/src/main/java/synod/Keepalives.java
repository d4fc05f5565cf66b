package synod;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Renews the session and the leases, and ends what relies on them. */
final class Keepalives {
    /** A KEEPALIVE that has no answer yet. Its session is null unless that was bound by then. */
    record Renewal(long sent, SessionState session, List<Owner> leases) {}

    private static final int MAX_LEASES = 1024; // in one KEEPALIVE
    private static final int MAX_UNANSWERED = 1024;

    /** By ID. The application can keep a lease several times. */
    final Map<Long, Set<Owner>> leases = new LinkedHashMap<>();

    final Set<Hold> holds = new LinkedHashSet<>();

    private final Core core;

    Keepalives(Core core) {
        this.core = core;
    }

    /** Returns the least value of a property among the session and the leases that are safe, or NEVER. */
    long least(ToLongFunction<Owner> property) {
        return Stream.concat(Stream.ofNullable(core.sessions.current), allLeases().stream())
                .filter(Owner::isSafe)
                .mapToLong(property)
                .min()
                .orElse(Clock.NEVER);
    }

    List<Owner> allLeases() {
        return leases.values().stream().flatMap(Set::stream).toList();
    }

    void keep(Owner lease) {
        leases.computeIfAbsent(lease.id, id -> new HashSet<>()).add(lease);
    }

    Step<Owner> grant(Scope scope, long ttl) {
        long sent = Clock.now();
        Call call = Call.write(Wire.LEASE_GRANT, Wire.encode(Clock.toMillis(ttl), core.settings.clientInfo), null);
        return scope.send(call)
                .map(response -> response.decodeWritten(result -> {
                    Owner lease = new Owner();
                    lease.id = result.id(0);
                    lease.extend(sent, result.duration(1));
                    return lease;
                }));
    }

    Call revoke(long lease) {
        return core.requests.submit(
                Call.write(Wire.REVOKE, Wire.encode(lease, false), null).asCleanup());
    }

    void renew(long now) {
        Connection connection = core.connection;
        SessionState session = core.sessions.current != null && core.sessions.current.bound == connection
                ? core.sessions.current
                : null;
        List<Owner> due = new ArrayList<>();
        for (Owner lease : allLeases()) {
            if (lease.claimRenewal(connection, now)) {
                due.add(lease);
            }
            if (due.size() == MAX_LEASES) {
                send(new Renewal(now, session, due));
                due = new ArrayList<>();
            }
        }
        if (session != null && session.claimRenewal(connection, now) || !due.isEmpty()) {
            send(new Renewal(now, session, due));
        }
    }

    private void send(Renewal renewal) {
        Connection connection = core.connection;
        long number = ++connection.lastRenewal;
        connection.renewals.put(number, renewal);
        connection.renewals.remove(number - MAX_UNANSWERED);
        connection.probedAt = renewal.sent;
        connection.awaitRenewal();
        connection.send(
                Wire.KEEPALIVE,
                number,
                renewal.leases.stream().map(lease -> lease.id).toList());
    }

    void onAlive(Fields fields) {
        Renewal renewal = core.connection.renewals.remove(fields.id(0));
        if (renewal == null) {
            return;
        }
        core.connection.unrenewed.stop();
        if (renewal.session != null && renewal.session == core.sessions.current) {
            onSessionAlive(renewal, fields.number(1), fields.duration(2));
        }
        Fields ttls = fields.array(3);
        for (int i = 0; i < renewal.leases.size() && ttls.get(i) != null; i++) {
            if (ttls.duration(i) > 0) {
                renewal.leases.get(i).extend(renewal.sent, ttls.duration(i));
            } else {
                end(renewal.leases.get(i), ErrorCode.NO_LEASE.error("it has ended, or this user may not renew it"));
            }
        }
        core.changed.fire();
    }

    private void onSessionAlive(Renewal renewal, long code, long timeout) {
        boolean hasEnded = code == ErrorCode.SESSION_ENDED.number();
        if (hasEnded && !renewal.session.numbered.isEmpty()) {
            // The expiry may only have been proposed, so the responses to those writes must decide.
            renewal.session.deadline = 0;
            core.timers.wake();
        } else if (hasEnded) {
            core.sessions.end(ErrorCode.SESSION_ENDED.error());
        } else if (code == 0 && timeout > 0) {
            renewal.session.extend(renewal.sent, timeout);
        }
    }

    void onEnded(Fields fields) {
        Set<Long> ids = IntStream.range(0, fields.size()).mapToObj(fields::id).collect(Collectors.toSet());
        SessionState session = core.sessions.current;
        // ENDED can overtake the responses to the last writes, which close() waits for.
        if (session != null && session.id != 0 && ids.contains(session.id) && !core.isClosed) {
            core.sessions.end(ErrorCode.SESSION_ENDED.error());
        }
        ids.forEach(id -> endLease(id, ErrorCode.NO_LEASE.error()));
    }

    void endLease(long id, SynodException reason) {
        List.copyOf(leases.getOrDefault(id, Set.of())).forEach(lease -> end(lease, reason));
    }

    void forgetLeases(boolean maySurvive, SynodException reason) {
        if (!maySurvive) {
            allLeases().forEach(lease -> end(lease, ErrorCode.NO_LEASE.causedBy(reason)));
        }
        for (Owner lease : allLeases()) { // the next renewal shows whether the backup had it
            lease.deadline = 0;
            endDependents(lease, ErrorCode.NOT_RENEWED.causedBy(reason));
        }
    }

    void end(Owner owner, SynodException reason) {
        if (owner.ended == null) {
            owner.ended = reason;
            leases.computeIfPresent(owner.id, (id, same) -> same.remove(owner) && same.isEmpty() ? null : same);
            endDependents(owner, reason);
        }
    }

    private void endDependents(Owner owner, SynodException reason) {
        owner.holds.forEach(hold -> hold.end(reason));
        owner.contenders.forEach(contender -> contender.lose(reason));
        core.changed.fire();
    }

    void expireHolds(long now) {
        for (Hold hold : List.copyOf(holds)) {
            if (hold.cause() == null) {
                core.timers.wakeAt(hold.owner.deadline);
            } else if (hold.cleanupAt == 0) {
                hold.cleanupAt = now + hold.owner.margin() + hold.delay;
                hold.changed.fire();
            } else if (now >= hold.cleanupAt) {
                hold.forget();
                hold.cleanup.run();
            }
        }
    }
}
