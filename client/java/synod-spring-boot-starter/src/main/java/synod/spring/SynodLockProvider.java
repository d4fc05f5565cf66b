package synod.spring;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import synod.Condition;
import synod.ErrorCode;
import synod.Node;
import synod.Op;
import synod.SynodClient;
import synod.SynodException;
import synod.Txn;
import synod.WriteOption;

/**
 * Stores ShedLock's locks in Synod. A lock is a persistent node with the text "UNTIL RUN": the time at which it ends, by
 * the application's clock, and the ID of the run that holds it.
 *
 * <p>It does not end with a session, as Synod's own locks do, because ShedLock cannot stop a job whose client is cut off,
 * and because lockAtLeastFor must outlast a restart. Nor has it a TTL: the ensemble would then judge an attempt when it
 * arrives, so one that a failover has delayed could repeat a run that has finished meanwhile.
 */
public final class SynodLockProvider implements ExtensibleLockProvider {
    /** The most that acquiring may take from lockAtMostFor. */
    private static final Duration SLOW = Duration.ofSeconds(1);

    private static final int MAX_RENEWALS = 3;

    private record Claim(Instant until, String run) {
        static Claim parse(Node node) {
            String[] words = new String(node.data() == null ? new byte[0] : node.data(), UTF_8).split(" ", 2);
            try {
                return new Claim(Instant.parse(words[0]), words.length == 2 ? words[1] : "");
            } catch (DateTimeParseException e) {
                throw new LockException(node.path() + " is not a lock of ShedLock: delete it, or use another path", e);
            }
        }

        byte[] encode() {
            return (until + " " + run).getBytes(UTF_8);
        }
    }

    private final SynodClient client;
    private final String parent;
    /** By path, the releases that the ensemble may have missed. They spare this process the wait for lockAtMostFor. */
    private final Map<String, Claim> unconfirmed = new ConcurrentHashMap<>();

    /**
     * Creates a provider.
     *
     * @param client needs the permissions read, write and create on the parent
     * @param parent the path below which the locks are stored
     */
    public SynodLockProvider(SynodClient client, String parent) {
        this.client = client;
        this.parent = parent.endsWith("/") ? parent : parent + "/";
    }

    /** Gets the lock if it has been free since the start of this call. Throws LockException if that is unknown. */
    @Override
    public Optional<SimpleLock> lock(LockConfiguration configuration) {
        Instant start = ClockProvider.now();
        String path = parent + URLEncoder.encode(configuration.getName(), UTF_8);
        Optional<Node> node = read(path);
        if (node.isPresent() && end(node.get()).isAfter(start)) {
            return Optional.empty();
        }
        String run = UUID.randomUUID().toString();
        Condition condition = node.map(Condition::unchanged).orElseGet(() -> Condition.missing(path));
        try {
            return acquire(path, condition, run, configuration);
        } catch (LockException e) {
            unconfirmed.put(path, new Claim(start, run));
            throw e;
        }
    }

    private Instant end(Node node) {
        Claim stored = Claim.parse(node);
        Claim released = unconfirmed.get(node.path());
        return released != null && released.run.equals(stored.run) ? released.until : stored.until;
    }

    /** Writes again after a slow write, because the job counts on lockAtMostFor from its own start. */
    private Optional<SimpleLock> acquire(String path, Condition first, String run, LockConfiguration configuration) {
        Condition condition = first;
        for (int renewals = 0; renewals <= MAX_RENEWALS; renewals++) {
            Instant sent = ClockProvider.now();
            Claim claim = new Claim(sent.plus(configuration.getLockAtMostFor()), run);
            if (!write(path, condition, claim)) {
                return Optional.empty();
            }
            if (!ClockProvider.now().isAfter(sent.plus(SLOW))) {
                return Optional.of(new Held(path, claim, configuration));
            }
            condition = Condition.hasData(path, claim.encode());
        }
        throw new LockException("cannot lock " + path + ": the ensemble needs more than a second for each write");
    }

    private Optional<Node> read(String path) {
        try {
            return Optional.of(client.get(path));
        } catch (SynodException e) {
            if (e.code() == ErrorCode.NOT_FOUND) {
                return Optional.empty();
            }
            throw new LockException(e.getMessage(), e);
        }
    }

    /** Ignores interrupts, so that an interrupted job still releases its lock. */
    private boolean write(String path, Condition condition, Claim claim) {
        try {
            return client.txnAsync(Txn.when(condition).then(Op.put(path, claim.encode(), WriteOption.parents())))
                    .join()
                    .succeeded();
        } catch (CompletionException e) {
            throw new LockException("cannot write " + path + ": " + e.getCause().getMessage(), e.getCause());
        }
    }

    private final class Held extends AbstractSimpleLock {
        private final String path;
        private final Claim claim;

        Held(String path, Claim claim, LockConfiguration configuration) {
            super(configuration);
            this.path = path;
            this.claim = claim;
        }

        @Override
        protected void doUnlock() {
            Claim released = new Claim(lockConfiguration.getUnlockTime(), claim.run);
            try {
                write(path, Condition.hasData(path, claim.encode()), released);
            } catch (LockException e) {
                unconfirmed.put(path, released);
                throw e;
            }
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration configuration) {
            Claim extended = new Claim(configuration.getLockAtMostUntil(), claim.run);
            return claim.until.isAfter(ClockProvider.now())
                            && write(path, Condition.hasData(path, claim.encode()), extended)
                    ? Optional.of(new Held(path, extended, configuration))
                    : Optional.empty();
        }
    }
}
