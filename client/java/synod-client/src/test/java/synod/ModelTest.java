package synod;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Seeded comparisons of snapshots, catalogs and balancers with plain models. */
class ModelTest {
    private static final Stat BRAKE =
            new Stat(0, 0, 0, 0, 0, null, null, 0, 0, 0, Stat.Kind.SERVICE, Duration.ZERO, 0, 20);
    private static final Stat PLAIN =
            new Stat(0, 0, 0, 0, 0, null, null, 0, 0, 0, Stat.Kind.PERSISTENT, Duration.ZERO, 0, 0);

    private final Random dice = new Random();

    private <T> T oneOf(List<T> all) {
        return all.get(dice.nextInt(all.size()));
    }

    private static Event eventOf(List<Change> changes) {
        return new Event(1, changes, false, List.of(), false);
    }

    /** A change without data is an expiry. */
    private static Change change(String path, Change.Kind kind, String data) {
        return data == null
                ? new Change(1, path, kind, 1, 1, Change.Cause.EXPIRED, null)
                : new Change(1, path, kind, 1, 1, Change.Cause.REQUEST, data.getBytes(UTF_8));
    }

    /** Its names sort on both sides of a slash. A node may lack its parent, which an ACL can hide. */
    private String randomPath() {
        return Stream.generate(() -> oneOf(List.of("a", "a-", "a.b", "a0", "b", "é")))
                .limit(oneOf(List.of(0, 1, 2, 2, 3, 3, 3, 4, 4)))
                .collect(Collectors.joining("/", "/", ""));
    }

    private static String parentOf(String path) {
        return path.substring(0, Math.max(1, path.lastIndexOf('/')));
    }

    /** Also applies the event to the model. */
    private Event randomEvent(Map<String, String> model) {
        String data = "" + dice.nextInt();
        if (dice.nextInt(100) == 0) {
            List<Node> nodes = Stream.generate(() -> new Node(randomPath(), data.getBytes(UTF_8), 1, PLAIN))
                    .limit(500)
                    .toList();
            model.clear();
            nodes.forEach(node -> model.put(node.path(), data));
            return new Event(1, List.of(), true, nodes, false);
        }
        List<Change> changes = new ArrayList<>();
        for (int i = dice.nextInt(20); i > 0; i--) {
            String path = randomPath();
            Change.Kind kind = oneOf(List.of(Change.Kind.values()));
            boolean hasExpired = kind == Change.Kind.MODIFIED && dice.nextBoolean();
            if (kind == Change.Kind.DELETED) {
                model.remove(path);
            } else if (kind == Change.Kind.CREATED || kind == Change.Kind.MODIFIED) {
                model.put(path, hasExpired ? model.getOrDefault(path, "") : data);
            }
            changes.add(change(path, kind, hasExpired ? null : data));
        }
        return eventOf(changes);
    }

    private static void check(Snapshot snapshot, Map<String, String> nodes, String parent) {
        assertEquals(
                List.copyOf(nodes.entrySet()),
                snapshot.nodes().stream()
                        .map(node -> Map.entry(node.path(), node.text()))
                        .toList());
        assertEquals(
                nodes.keySet().stream()
                        .filter(path -> !"/".equals(path) && parentOf(path).equals(parent))
                        .toList(),
                snapshot.children(parent).stream().map(CachedNode::path).toList());
        assertEquals(
                nodes.get(parent), snapshot.get(parent).map(CachedNode::text).orElse(null));
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void snapshotsMatchAModelAndNeverChange(long seed) {
        dice.setSeed(seed);
        Map<String, String> model = new TreeMap<>();
        List<Runnable> checks = new ArrayList<>();
        Snapshot latest = Snapshot.NOT_LOADED;
        for (int step = 0; step < 150; step++) {
            Snapshot snapshot = latest.after(List.of(randomEvent(model), randomEvent(model)));
            Map<String, String> nodes = new TreeMap<>(model);
            checks.add(() -> check(snapshot, nodes, parentOf(randomPath())));
            latest = snapshot;
        }
        checks.forEach(Runnable::run);
    }

    private record Stored(String id, String state, String zone, int weight, boolean isSuspect, boolean isProtected) {
        boolean isSilent() {
            return isSuspect || isProtected;
        }
    }

    /** Also applies the change to the model. Most instances that it writes have the usual state. */
    private Change randomChange(int count, String usual, Map<String, Stored> model) {
        String id = "i" + dice.nextInt(count);
        Stored old = model.remove(id);
        int action = dice.nextInt(5);
        if (action == 0) {
            return change("/s/" + id, Change.Kind.DELETED, "");
        }
        if (action == 1 && old != null) {
            model.put(id, new Stored(id, old.state, old.zone, old.weight, true, old.isProtected));
            return change("/s/" + id, Change.Kind.MODIFIED, null);
        }
        String state = oneOf(List.of(usual, usual, usual, "critical"));
        String zone = oneOf(List.of("near", "far", "filtered"));
        Stored next = new Stored(id, state, zone, oneOf(List.of(1, 7, 65535)), false, dice.nextInt(20) == 0);
        model.put(id, next);
        String data =
                "{'address':'a','port':1,'state':'%s','zone':'%s','weight':%s,'checks':[{'status':'critical','protected':%s}]}";
        return change(
                "/s/" + id,
                Change.Kind.MODIFIED,
                data.formatted(state, zone, next.weight, next.isProtected).replace('\'', '"'));
    }

    private static List<Stored> usableAmong(Collection<Stored> all, boolean hasBrake) {
        List<Stored> passing =
                all.stream().filter(stored -> "passing".equals(stored.state)).toList();
        long suspects = all.stream().filter(Stored::isSuspect).count();
        boolean brakeHolds = passing.stream().anyMatch(stored -> stored.isProtected && !stored.isSuspect)
                || suspects >= 3 && suspects * 100 > all.size() * 20L;
        boolean usesSilent = passing.stream().allMatch(Stored::isSilent) || hasBrake && brakeHolds;
        return passing.stream()
                .filter(stored -> !"filtered".equals(stored.zone) && (usesSilent || !stored.isSilent()))
                .toList();
    }

    private static void checkPool(Pool pool, List<Stored> want) {
        assertEquals(
                want.stream().map(Stored::id).toList(),
                pool.instances().stream().map(Instance::id).toList());
        long point = 0;
        for (Stored stored : want) {
            Instance first = pool.at(point);
            point += stored.weight;
            assertEquals(List.of(stored.id, stored.isSilent()), List.of(first.id(), first.isSilent()));
            assertSame(first, pool.at(point - 1));
        }
        assertEquals(point, pool.weight);
        assertEquals(want.size(), pool.size);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void aCatalogMatchesAModel(long seed) {
        dice.setSeed(seed);
        Catalog catalog = new Catalog(null, "/s", instance -> !"filtered".equals(instance.zone()), "near");
        List<Runnable> checks = new ArrayList<>();
        for (int load = 0; load < 8; load++) {
            Map<String, Stored> model = new TreeMap<>();
            int count = oneOf(List.of(4, 20, 200));
            catalog.apply(new Event(1, List.of(), true, List.of(), false));
            for (int step = 0; step < 100; step++) {
                for (int i = oneOf(List.of(0, 1, 1, 20)); i > 0; i--) {
                    catalog.apply(eventOf(List.of(randomChange(count, step < 70 ? "passing" : "critical", model))));
                }
                catalog.service = step % 20 < 10 ? null : BRAKE;
                Targets got = catalog.usable();
                List<Stored> want = usableAmong(model.values(), catalog.service != null);
                checkPool(
                        got.preferred,
                        want.stream()
                                .filter(stored -> "near".equals(stored.zone))
                                .toList());
                checks.add(() -> checkPool(got.all, want));
            }
        }
        checks.forEach(Runnable::run);
    }

    private static List<Instance> numberedInstances(int count) {
        return IntStream.rangeClosed(1, count)
                .mapToObj(port -> Instance.onPort(port)
                        .withId("" + (100_000 + port))
                        .withAddress("a")
                        .withWeight(1 + port % 3)
                        .withZone(port % 2 == 0 ? "near" : "far"))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void picksAvoidWhatAModelAvoids(long seed) {
        dice.setSeed(seed);
        List<Instance> instances = numberedInstances(40);
        Targets targets = Targets.of(instances, "near");
        Balancer balancer = new Balancer();
        int[] outcomes = new int[41];
        int[] failedAt = new int[41];
        long began = Clock.monotonic();
        IntStream.rangeClosed(1, 3000).forEach(pick -> {
            BiPredicate<Integer, Integer> isAvailable = (port, count) -> outcomes[port] % 2 == 0
                    || pick - failedAt[port] > Math.pow(8, Integer.bitCount(outcomes[port] & 0xffff)) + count;
            List<Instance> want = Stream.of(targets.preferred, targets.all)
                    .map(pool -> pool.instances().stream()
                            .filter(each -> isAvailable.test(each.port(), pool.size))
                            .toList())
                    .filter(available -> !available.isEmpty())
                    .findFirst()
                    .orElse(instances);
            Instance got = balancer.pick(targets);
            boolean mayPausesHaveEnded = Clock.monotonic() - began >= 10 * Clock.SECOND;
            assertTrue(want.contains(got) || mayPausesHaveEnded, "pick " + pick);
            boolean isSuccess = dice.nextInt(30) == 0;
            if (isSuccess || dice.nextBoolean()) {
                Instance reported = isSuccess ? oneOf(instances) : got;
                balancer.report(reported, isSuccess);
                outcomes[reported.port()] = outcomes[reported.port()] << 1 | (isSuccess ? 0 : 1);
                failedAt[reported.port()] = pick;
            }
        });
    }

    /** An unbalanced tree of this size would overflow the stack. */
    @Test
    void targetsStayShallowAndShareWhatHasNotChanged() {
        Targets targets = Targets.of(List.of(), "near");
        for (Instance instance : numberedInstances(50_000)) {
            Targets next = targets.with(instance.id(), instance);
            assertEquals("far".equals(instance.zone()), next.preferred == targets.preferred);
            targets = next;
        }
        assertEquals(numberedInstances(50_000), targets.instances());
    }
}
