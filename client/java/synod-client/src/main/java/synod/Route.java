package synod;

import static synod.Clock.SECOND;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

/** Knows the members' addresses, and how the latest attempts to reach them went. */
final class Route {
    /** A member that has had no leader for this long is avoided. */
    static final long AWAY_LIMIT = 2 * SECOND;

    private static final int MAX_MEMBERS = 64;
    private static final int SHARED_SAMPLES = 4;

    /** An element of the result of MEMBERS. An unknown address is null. */
    record Member(long id, Endpoint peer, Endpoint address) {
        static List<Member> decodeAll(Fields result) {
            return result
                    .map(f -> new Member(f.id(0), Endpoint.parse(f.text(2), 0), Endpoint.parse(f.text(3), 0)))
                    .stream()
                    .limit(MAX_MEMBERS)
                    .toList();
        }
    }

    private static final class History {
        /** Selects the address of a name. */
        int dials;
        /** Since the last connection. */
        int failures;
        /** Members without a leader, since any member had one. */
        int leaderless;
    }

    final List<Endpoint> given;
    /** All addresses, the most promising first. */
    final List<Endpoint> order = new ArrayList<>();

    List<Member> members;
    /** The ensemble's ID in hexadecimal, or empty. */
    String cluster = "";

    /** Since the last connection. */
    private final Map<Endpoint, SynodException> problems = new HashMap<>();

    private final Map<Endpoint, History> histories = new HashMap<>();
    /** The moving average of the time from a request to its response. */
    long roundTrip;

    private final Clock.Stopwatch down = new Clock.Stopwatch();
    /** Timeouts are doubled this many times. */
    private int slowness;

    private long slowedAt;

    Route(List<Endpoint> given) {
        this.given = given;
        learn(List.of());
    }

    /** Replaces the advertised addresses. New ones get a random place in the order. */
    void learn(List<Member> latest) {
        members = latest;
        Set<Endpoint> endpoints = new HashSet<>(given);
        members.stream().map(Member::address).filter(Objects::nonNull).forEach(endpoints::add);
        order.retainAll(endpoints);
        order.forEach(endpoints::remove);
        endpoints.forEach(endpoint -> order.add(ThreadLocalRandom.current().nextInt(order.size() + 1), endpoint));
    }

    private History history(Endpoint endpoint) {
        return histories.computeIfAbsent(endpoint, key -> new History());
    }

    /** Returns the number of earlier attempts at an endpoint. */
    int countDial(Endpoint endpoint) {
        return history(endpoint).dials++;
    }

    long countAdvertisers(Endpoint endpoint) {
        return members.stream()
                .filter(member -> endpoint.equals(member.address))
                .count();
    }

    /** Reports whether an endpoint may lead to several members, like a load balancer. */
    boolean isShared(Endpoint endpoint) {
        return given.contains(endpoint) && countAdvertisers(endpoint) != 1 && members.size() != 1;
    }

    /** Returns how many attempts at an endpoint must fail before that counts for all its members. */
    private int samples(Endpoint endpoint) {
        return isShared(endpoint) ? Math.max(SHARED_SAMPLES / given.size(), 1) : 1;
    }

    static SynodException noLeader() {
        return ErrorCode.NO_QUORUM.error("the member has no leader");
    }

    void onLeader() {
        histories.values().forEach(history -> history.leaderless = 0);
    }

    void onLeaderless(Endpoint endpoint) {
        history(endpoint).leaderless++;
    }

    void onDisconnect(Endpoint endpoint, SynodException reason) {
        histories.keySet().retainAll(order);
        histories.values().forEach(history -> history.failures = 0);
        problems.clear();
        down.stop();
        onFailure(endpoint, reason);
    }

    /** Reports whether it is the first failure there since the last connection. */
    boolean onFailure(Endpoint endpoint, SynodException reason) {
        order.remove(endpoint);
        order.add(endpoint);
        down.start();
        history(endpoint).failures++;
        return problems.put(endpoint, reason) == null;
    }

    boolean haveAllFailed() {
        return problems.size() >= order.size();
    }

    boolean isForeign(Connection connection) {
        return !cluster.isEmpty() && !cluster.equals(connection.cluster);
    }

    /**
     * Refuses a member of another ensemble while the known one may still answer, or unless DNS has confirmed its address:
     * a remembered one may have passed to another host. Refuses a member without a leader until its endpoint has shown no
     * better one.
     */
    void admit(Connection connection, boolean isConfirmed, Search.Attempt attempt) {
        History history = history(connection.endpoint);
        int samples = samples(connection.endpoint);
        boolean mayFollow = isConfirmed
                && history.failures + 1 >= samples
                && given.contains(connection.endpoint)
                && haveAllFailed()
                && down.exceeds(3 * SECOND);
        boolean mayFindBetter = history.leaderless == 0
                || history.leaderless < samples && !attempt.isRepeat
                || samples > 1 && attempt.isUrgent;
        if (connection.cluster.isEmpty()) {
            throw ErrorCode.NO_QUORUM.error("the ensemble has not formed yet");
        }
        if (isForeign(connection) && !mayFollow) {
            throw ErrorCode.WRONG_CLUSTER.error();
        }
        if (connection.away >= AWAY_LIMIT && mayFindBetter) {
            onLeaderless(connection.endpoint);
            throw noLeader();
        }
    }

    /** Returns an error that waiting will not cure, once every endpoint has failed; otherwise null. */
    SynodException misconfiguration() {
        for (Map.Entry<Endpoint, SynodException> problem : problems.entrySet()) {
            boolean isSampled = history(problem.getKey()).failures >= samples(problem.getKey());
            if (haveAllFailed()
                    && isSampled
                    && SynodException.has(problem.getValue(), ErrorCode.UNTRUSTED, ErrorCode.WRONG_PROTOCOL)) {
                ErrorCode code = problem.getValue().code();
                return code.error(describe().replace(code.text + ": ", ""));
            }
        }
        return null;
    }

    String describe() {
        return order.stream()
                .map(endpoint -> endpoint + ": "
                        + (problems.containsKey(endpoint)
                                ? problems.get(endpoint).getMessage()
                                : "no response yet"))
                .collect(Collectors.joining("; "));
    }

    void noteRoundTrip(long took) {
        roundTrip = roundTrip == 0 ? took : (7 * roundTrip + took) / 8;
    }

    long scale(long timeout) {
        return timeout << slowness;
    }

    void slowDown() {
        slowedAt = Clock.monotonic();
        slowness = Math.min(slowness + 1, 3);
    }

    void speedUp() {
        if (slowness > 0 && Clock.monotonic() - slowedAt > scale(4 * SECOND)) {
            slowness--;
            slowedAt = Clock.monotonic();
        }
    }
}
