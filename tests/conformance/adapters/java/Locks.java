import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import synod.Candidate;
import synod.LeaderWatch;
import synod.Lock;
import synod.LockOption;
import synod.SynodClient;
import synod.SynodException;
import synod.Term;

/** Locks and elections. */
final class Locks {
    private Locks() {}

    static Map<String, Object> lock(SynodClient client, Adapter.Request request) {
        List<LockOption> options = new ArrayList<>(List.of(
                LockOption.value(request.bytes("value")),
                LockOption.holders((int) request.number("holders")),
                LockOption.timeout(request.millis("timeout_ms"))));
        if (request.flag("shared")) {
            options.add(LockOption.shared());
        }
        LockOption[] all = options.toArray(LockOption[]::new);
        Lock lock = request.flag("try")
                ? client.tryLock(request.text("path"), all)
                : client.lock(request.text("path"), all);
        request.define(next -> switch (next.text("op")) {
            case "state" -> state(lock);
            case "wait" -> next.done(lock.whenLost());
            case "close" -> next.done(lock.closeAsync());
            default -> next.unknown();
        });
        return Map.of("token", lock.token());
    }

    private static Map<String, Object> state(Lock lock) {
        try {
            lock.check();
            return Adapter.state(true, false, Optional.empty());
        } catch (SynodException e) {
            return Adapter.state(false, true, Optional.of(e));
        }
    }

    private static void note(Adapter.Request request, String event, Lock lock) throws IOException {
        if (!request.text("journal").isEmpty()) {
            // Unlike a channel, a stream survives an interrupt.
            try (OutputStream journal = new FileOutputStream(request.text("journal"), true)) {
                journal.write((event + " " + lock.token() + "\n").getBytes(UTF_8));
            }
        }
    }

    private static Void perform(SynodClient client, Adapter.Request request, Lock lock)
            throws IOException, InterruptedException {
        note(request, "begin", lock);
        if (request.flag("close_client")) {
            client.close();
            note(request, "closed", lock);
        }
        try {
            new CountDownLatch(1).await();
        } catch (InterruptedException e) {
            Thread.sleep(request.number("stop_ms"));
        }
        note(request, "end", lock);
        return null;
    }

    static Map<String, Object> work(SynodClient client, Adapter.Request request) {
        LockOption delay = LockOption.delay(request.millis("delay_ms"));
        new Thread(new FutureTask<>(
                        () -> client.withLock(request.text("path"), lock -> perform(client, request, lock), delay)))
                .start();
        return Adapter.NOTHING;
    }

    static Map<String, Object> campaign(SynodClient client, Adapter.Request request) {
        List<Term> terms = new CopyOnWriteArrayList<>();
        Candidate candidate = client.lead(
                request.text("path"),
                request.bytes("value"),
                term -> {
                    terms.add(term);
                    perform(client, request, term);
                },
                LockOption.delay(request.millis("delay_ms")));
        request.define(next -> switch (next.text("op")) {
            case "state" -> state(candidate, List.copyOf(terms));
            case "update" -> next.done(terms.get(terms.size() - 1).proclaimAsync(next.bytes("value")));
            case "close" -> next.done(candidate.closeAsync());
            default -> next.unknown();
        });
        return Adapter.NOTHING;
    }

    private static Map<String, Object> state(Candidate candidate, List<Term> terms) {
        Term latest = terms.isEmpty() ? null : terms.get(terms.size() - 1);
        Map<String, Object> state = Adapter.state(
                latest != null && candidate.term().orElse(null) == latest,
                candidate.whenEnded().isDone(),
                candidate.problem());
        state.putAll(Map.of("terms", terms.size(), "token", latest == null ? 0 : latest.token()));
        return state;
    }

    static Map<String, Object> observe(SynodClient client, Adapter.Request request) {
        LeaderWatch watch = request.await(client.watchLeaderAsync(request.text("path")));
        request.define(next -> switch (next.text("op")) {
            case "next" -> {
                var leader = next.await(watch.nextAsync());
                yield Map.of("value", Adapter.text(leader.value()), "token", leader.token());
            }
            case "close" -> Adapter.closed(watch);
            default -> next.unknown();
        });
        return Adapter.NOTHING;
    }
}
