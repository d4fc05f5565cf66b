package synod;

import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * A connection to an ensemble that survives the loss of members. One client is enough for a process. It and the objects
 * that it returns are safe for concurrent use.
 *
 * <p>The client resends lost requests, and the ensemble executes each write once, so calls need no retry loop. A write
 * fails with UNKNOWN_OUTCOME if it is given up or its session ends after it was sent. A later default read on the same
 * client settles the question: a write that it does not see is never applied.
 *
 * <p>Every failure is a {@link SynodException}. Interrupting a blocked thread gives the call up, with CANCELLED or
 * UNKNOWN_OUTCOME, and the thread stays interrupted. Each method whose name ends in Async is the same call as a future.
 * Cancelling that, also by orTimeout, gives the call up in the same way. Dependent stages may block, and may call the client.
 * At most 256 stages run at a time, and at most 100,000 calls can be unfinished.
 *
 * <p>The future of an event gets its result only when it is asked for it, or has a dependent stage or a waiting
 * thread. So a future that was dropped, for example after a get that timed out, swallows no event. Of
 * the methods of Java 19, state and resultNow do not count as asking: call isDone first.
 */
public final class SynodClient implements AutoCloseable {
    /**
     * Describes the connection.
     *
     * @param endpoint the address of the current member, or empty while the client is disconnected
     * @param session the unsigned ID of the current session, or 0
     * @param problem why requests wait or keepalives have stopped, and watches and resolvers may be out of date
     */
    public record Status(String endpoint, long session, Optional<SynodException> problem) {}

    /**
     * The counts since a client was created, for export as metrics.
     *
     * @param reconnections how often it was CONNECTED again after it was DISCONNECTED
     * @param sessionsEnded how often it had the status change SESSION_ENDED
     * @param locksLost the locks and terms that ended without a release, a cancellation or the client's close
     */
    public record Statistics(long reconnections, long sessionsEnded, long locksLost) {}

    final Core core;

    private SynodClient(Config config) {
        core = new Core(new Settings(config, System.getenv()));
        core.threads.start(core.timers::run);
    }

    /** Connects in the background with {@link Config#defaults}. */
    public static SynodClient connectInBackground() {
        return connectInBackground(Config.defaults());
    }

    /** Returns a client at once, and connects in the background for as long as that takes. It fails only with BAD_CONFIG. */
    public static SynodClient connectInBackground(Config config) {
        return new SynodClient(config);
    }

    private Operation<SynodClient> connectCall() {
        return call("connect", "", scope -> {
            core.connector.waiter = scope;
            return scope.await(core.changed, () -> {
                        if (core.connection == null) {
                            SynodException.throwIfAny(
                                    SynodException.first(core.refusal, core.route.misconfiguration()));
                        }
                        return core.connection == null ? null : this;
                    })
                    .onFailure(error -> core.stop());
        });
    }

    /** Connects with {@link Config#defaults}. */
    public static SynodClient connect() {
        return connect(Config.defaults());
    }

    /**
     * Returns a client that is connected and logged in. It keeps trying until the request timeout, unless the
     * configuration or the credentials are refused.
     */
    public static SynodClient connect(Config config) {
        return new SynodClient(config).connectCall().join();
    }

    /** Like {@link #connect(Config)}, as a future. */
    public static CompletableFuture<SynodClient> connectAsync(Config config) {
        try {
            return new SynodClient(config).connectCall().ownedFuture();
        } catch (SynodException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private <T> Operation<T> call(String name, String path, Function<Scope, Step<T>> body) {
        return new Operation<>(core, name, path, body);
    }

    /** Returns the state of the connection, without a request. */
    public Status status() {
        return core.read(() -> new Status(
                core.connection == null ? "" : core.connection.endpoint.toString(),
                core.sessions.current == null ? 0 : core.sessions.current.id,
                Optional.ofNullable(problem())));
    }

    /** Returns the client's counts, without a request. */
    public Statistics statistics() {
        return core.read(core.notifications::statistics);
    }

    private SynodException problem() {
        SynodException stuck = core.isClosed ? null : core.timers.problem();
        return SynodException.first(stuck, core.problem());
    }

    /**
     * Calls a listener when the connection is lost or restored, and when the session ends. If the client is connected, the
     * first call reports that. Closing the client is not reported. The listener gets one change at a time, in order, on a
     * thread of the client. It may block, and may call the client.
     */
    public StatusSubscription onStatusChange(Consumer<StatusChange> listener) {
        Objects.requireNonNull(listener);
        return call("subscribe", "", scope -> Step.of(core.notifications.subscribe(listener)))
                .join();
    }

    private Operation<Node> getCall(String path, ReadOption[] options) {
        return call("get", path, scope -> new Reads(core, scope, options).get(path));
    }

    /** Reads a node, or fails with NOT_FOUND. */
    public Node get(String path, ReadOption... options) {
        return getCall(path, options).join();
    }

    /** Like {@link #get}, as a future. */
    public CompletableFuture<Node> getAsync(String path, ReadOption... options) {
        return getCall(path, options).future();
    }

    private Operation<Listing> listCall(String path, ReadOption[] options) {
        return call("list", path, scope -> new Reads(core, scope, options).list(path));
    }

    /** Reads all children of a node, or fails with NOT_FOUND. */
    public Listing list(String path, ReadOption... options) {
        return listCall(path, options).join();
    }

    /** Like {@link #list}, as a future. */
    public CompletableFuture<Listing> listAsync(String path, ReadOption... options) {
        return listCall(path, options).future();
    }

    private Operation<Result> writeCall(Op op) {
        return call(op.name, op.path(), scope -> op.execute(scope, null));
    }

    /** Creates a node, or fails with EXISTS. Its data may be null. */
    public Result create(String path, byte[] data, WriteOption... options) {
        return writeCall(Op.create(path, data, options)).join();
    }

    /** Like {@link #create}, as a future. */
    public CompletableFuture<Result> createAsync(String path, byte[] data, WriteOption... options) {
        return writeCall(Op.create(path, data, options)).future();
    }

    /** Replaces the data of a node, or fails with NOT_FOUND. */
    public Result set(String path, byte[] data, WriteOption... options) {
        return writeCall(Op.set(path, data, options)).join();
    }

    /** Like {@link #set}, as a future. */
    public CompletableFuture<Result> setAsync(String path, byte[] data, WriteOption... options) {
        return writeCall(Op.set(path, data, options)).future();
    }

    /** Creates a node or replaces its data. An existing node keeps its lifetime, unless an option gives it another. */
    public Result put(String path, byte[] data, WriteOption... options) {
        return writeCall(Op.put(path, data, options)).join();
    }

    /** Like {@link #put}, as a future. */
    public CompletableFuture<Result> putAsync(String path, byte[] data, WriteOption... options) {
        return writeCall(Op.put(path, data, options)).future();
    }

    /** Deletes a node, or fails with NOT_FOUND or NOT_EMPTY. */
    public Result delete(String path, WriteOption... options) {
        return writeCall(Op.delete(path, options)).join();
    }

    /** Like {@link #delete}, as a future. */
    public CompletableFuture<Result> deleteAsync(String path, WriteOption... options) {
        return writeCall(Op.delete(path, options)).future();
    }

    /** Executes a transaction. If an operation fails, nothing changes, and {@link SynodException#failedOp} names it. */
    public Txn.Outcome txn(Txn txn) {
        return call("txn", "", scope -> txn.execute(scope, null)).join();
    }

    /** Like {@link #txn}, as a future. */
    public CompletableFuture<Txn.Outcome> txnAsync(Txn txn) {
        return call("txn", "", scope -> txn.execute(scope, null)).future();
    }

    private Operation<Watch> watchCall(String path, WatchOption[] options) {
        return call("watch", path, scope -> Watch.open(core, scope, path, options));
    }

    /** Starts to watch a node, which need not exist. It reports all changes that are made after it returns. */
    public Watch watch(String path, WatchOption... options) {
        return watchCall(path, options).join();
    }

    /** Like {@link #watch}, as a future. */
    public CompletableFuture<Watch> watchAsync(String path, WatchOption... options) {
        return watchCall(path, options).ownedFuture();
    }

    private Operation<TreeCache> cacheCall(String path, CacheOption[] options) {
        return call("cache", path, scope -> TreeCache.open(core, scope, path, options));
    }

    /**
     * Loads a subtree, which need not exist yet, and follows it until the cache or the client is closed. Without a quorum
     * it starts from a member's own data. It fails with TOO_LARGE if the subtree exceeds the limit of a watch's state.
     */
    public TreeCache cache(String path, CacheOption... options) {
        return cacheCall(path, options).join();
    }

    /** Like {@link #cache}, as a future. */
    public CompletableFuture<TreeCache> cacheAsync(String path, CacheOption... options) {
        return cacheCall(path, options).ownedFuture();
    }

    private Operation<Session> sessionCall() {
        return call("session", "", scope -> core.sessions.await(scope).map(state -> Session.of(core, state)));
    }

    /** Returns the current session, and opens one if there is none. */
    public Session session() {
        return sessionCall().join();
    }

    /** Like {@link #session}, as a future. */
    public CompletableFuture<Session> sessionAsync() {
        return sessionCall().future();
    }

    private Operation<Lease> grantCall(Duration ttl) {
        return call(
                "grant lease",
                "",
                scope -> core.keepalives.grant(scope, Clock.nanos(ttl)).then(owner -> Lease.keep(core, scope, owner)));
    }

    /** Creates and renews a lease that ends when it was not renewed for this long, from 1 s to 7 days. */
    public Lease grantLease(Duration ttl) {
        return grantCall(ttl).join();
    }

    /** Like {@link #grantLease}, as a future. */
    public CompletableFuture<Lease> grantLeaseAsync(Duration ttl) {
        return grantCall(ttl).ownedFuture();
    }

    private Operation<Lease> keepCall(long id) {
        Owner owner = new Owner();
        owner.id = id;
        return call("keep lease", "", scope -> Lease.keep(core, scope, owner));
    }

    /** Starts to renew an existing lease, or fails with NO_LEASE. */
    public Lease keepLease(long id) {
        return keepCall(id).join();
    }

    /** Like {@link #keepLease}, as a future. */
    public CompletableFuture<Lease> keepLeaseAsync(long id) {
        return keepCall(id).ownedFuture();
    }

    private Operation<Lock> lockCall(String path, int flags, LockOption[] options) {
        LockOption.Values values = new LockOption.Values(options);
        values.flags |= flags;
        return call(
                "lock", path, scope -> Contender.lock(core, scope, path, values).map(Lock::new));
    }

    /**
     * Waits until it holds the lock, also through outages and lost sessions. Clients get a lock in the order of their
     * requests. The threads of one client exclude each other too, so a lock is not reentrant. After an error, the lock is
     * neither held nor awaited. Each lock uses a watch to notice its loss, and fails with LIMIT if it cannot have one.
     */
    public Lock lock(String path, LockOption... options) {
        return lockCall(path, 0, options).unlimited().join();
    }

    /** Like {@link #lock}, but fails with HELD instead of waiting for another holder. */
    public Lock tryLock(String path, LockOption... options) {
        return lockCall(path, Wire.TRY, options).join();
    }

    /**
     * Waits for a lock as {@link #lock} does, runs the work on this thread, and releases the lock. The thread is interrupted
     * if the lock is lost or the client is closed, and does not keep that interrupt. The call then throws NOT_HELD, with
     * any exception of the work as a suppressed one. Otherwise it returns or throws what the work does.
     */
    public <T, E extends Exception> T withLock(String path, LockedWork<T, E> work, LockOption... options) throws E {
        Objects.requireNonNull(work);
        LockOption.Values values = new LockOption.Values(options);
        return call("lock", path, scope -> GuardedWork.acquire(core, scope, path, values))
                .unlimited()
                .join()
                .run(work);
    }

    /**
     * Waits for a lock, calls the work on a thread of the client, and releases the lock when the work's stage completes.
     * The future then has that stage's result. It fails with NOT_HELD if the lock was lost, and with OTHER if the work's
     * exception, which is the cause, is no SynodException.
     *
     * <p>Cancelling the future, also by orTimeout, ends the wait, or tells work that has begun to stop, like a loss or the
     * client's close: {@link Lock#isHeld} becomes false, and the function is interrupted if it has not returned.
     * {@link LockOption#timeout} limits only the wait.
     */
    public <T> CompletableFuture<T> withLockAsync(
            String path, Function<Lock, ? extends CompletionStage<T>> work, LockOption... options) {
        return lockedWorkCall(path, 0, work, options).unlimited().future();
    }

    /** Like {@link #withLockAsync}, but fails with HELD instead of waiting for another holder. */
    public <T> CompletableFuture<T> tryWithLockAsync(
            String path, Function<Lock, ? extends CompletionStage<T>> work, LockOption... options) {
        return lockedWorkCall(path, Wire.TRY, work, options).future();
    }

    private <T> Operation<T> lockedWorkCall(
            String path, int flags, Function<Lock, ? extends CompletionStage<T>> work, LockOption[] options) {
        LockOption.Values values = new LockOption.Values(options);
        values.flags |= flags;
        return workCall("lock", path, () -> values, work.compose(Lock::new));
    }

    /** The options are computed within the call, so that a wrong one fails the future. */
    private <T> Operation<T> workCall(
            String name,
            String path,
            Supplier<LockOption.Values> options,
            Function<Contender, ? extends CompletionStage<T>> work) {
        Operation<T> operation = call(
                name,
                path,
                scope -> GuardedWork.acquire(core, scope, path, options.get())
                        .then(granted -> granted.runAsync(scope, work)));
        operation.isWait = true;
        return operation;
    }

    /** Waits until the caller leads the election, as {@link #lock} waits for a lock. */
    public Term campaign(String path, byte[] value, LockOption... options) {
        LockOption.Values values = new LockOption.Values(options);
        return call(
                        "campaign",
                        path,
                        scope -> Contender.lock(core, scope, path, values.forElection(value))
                                .map(Term::new))
                .unlimited()
                .join();
    }

    /** Like {@link #withLockAsync}, for a single term of an election. It resigns when the work's stage completes. */
    public <T> CompletableFuture<T> withTermAsync(
            String path, byte[] value, Function<Term, ? extends CompletionStage<T>> work, LockOption... options) {
        LockOption.Values values = new LockOption.Values(options);
        Operation<T> operation = workCall("campaign", path, () -> values.forElection(value), work.compose(Term::new));
        return operation.unlimited().future();
    }

    /**
     * Campaigns in the background, and runs the work in each term. If the term is lost when the work returns or throws,
     * the candidate campaigns again. Otherwise it resigns and ends, with the work's exception if there is one.
     *
     * <p>It retries a refused campaign. So that a mistake shows at once, a refusal ends a candidate that has never been in
     * the election, except for QUOTA, LIMIT and NO_SPACE.
     */
    public Candidate lead(String path, byte[] value, Candidate.Work work, LockOption... options) {
        Objects.requireNonNull(work);
        LockOption.Values values = new LockOption.Values(options);
        return call("lead", path, scope -> Step.of(new Candidate(core, path, values.forElection(value), work)))
                .join();
    }

    private Operation<Leader> leaderCall(String path, ReadOption[] options) {
        return call("leader", path, scope -> Leader.read(new Reads(core, scope, options), path));
    }

    /** Returns the leader of an election, or fails with NO_LEADER. */
    public Leader leader(String path, ReadOption... options) {
        return leaderCall(path, options).join();
    }

    /** Like {@link #leader}, as a future. */
    public CompletableFuture<Leader> leaderAsync(String path, ReadOption... options) {
        return leaderCall(path, options).future();
    }

    private Operation<LeaderWatch> watchLeaderCall(String path) {
        return call(
                "watch leader",
                path,
                scope -> Watch.open(core, scope, path, WatchOption.children(), WatchOption.initialState())
                        .map(watch -> new LeaderWatch(core, path, watch)));
    }

    /** Starts to follow an election. */
    public LeaderWatch watchLeader(String path) {
        return watchLeaderCall(path).join();
    }

    /** Like {@link #watchLeader}, as a future. */
    public CompletableFuture<LeaderWatch> watchLeaderAsync(String path) {
        return watchLeaderCall(path).ownedFuture();
    }

    /** Returns the queue at this path, which its first put creates. It sends no request. */
    public WorkQueue queue(String path) {
        return new WorkQueue(core, Objects.requireNonNull(path));
    }

    /** Returns the counter at this path, which its first addition creates. It sends no request. */
    public Counter counter(String path) {
        return new Counter(core, Objects.requireNonNull(path));
    }

    private Operation<Registration> registerCall(String service, Instance instance, List<RegisterOption> options) {
        return call("register", service, scope -> {
            Publisher publisher = new Publisher(core, service, instance, options);
            return publisher
                    .start(scope, options.contains(RegisterOption.inBackground()))
                    .map(started -> new Registration(core, publisher));
        });
    }

    /**
     * Adds an instance to a service until the registration or the client is closed. It replaces an instance with the same
     * ID. With checks, of which there may be 8, the instance has the worst of their results and its own health, and is
     * STARTING until each has a result.
     *
     * <p>If another process then registers the same ID, address and port, this one stands by, and takes the instance back
     * when the other has gone. Any other successor ends the registration.
     */
    public Registration register(String service, Instance instance, RegisterOption... options) {
        return registerCall(service, instance, List.of(options)).join();
    }

    /** Like {@link #register}, as a future. */
    public CompletableFuture<Registration> registerAsync(String service, Instance instance, RegisterOption... options) {
        return registerCall(service, instance, List.of(options)).ownedFuture();
    }

    private Operation<List<String>> servicesCall(ReadOption[] options) {
        return call("list", "/services", scope -> new Reads(core, scope, options).services());
    }

    /** Returns the names of the services that the user may read, in order. A service need not have a usable instance. */
    public List<String> services(ReadOption... options) {
        return servicesCall(options).join();
    }

    /** Like {@link #services}, as a future. */
    public CompletableFuture<List<String>> servicesAsync(ReadOption... options) {
        return servicesCall(options).future();
    }

    private Operation<Resolver> resolveCall(String service, ResolverOption[] options) {
        return call("resolve", service, scope -> Resolver.open(core, scope, service, options));
    }

    /**
     * Loads a service, which need not exist yet, and follows it until the resolver or the client is closed. Without a
     * quorum it starts from a member's own data.
     */
    public Resolver resolve(String service, ResolverOption... options) {
        return resolveCall(service, options).join();
    }

    /** Like {@link #resolve}, as a future. */
    public CompletableFuture<Resolver> resolveAsync(String service, ResolverOption... options) {
        return resolveCall(service, options).ownedFuture();
    }

    /**
     * Ends the session and the client's threads. That releases its locks and claims, and deletes instances and ephemeral nodes,
     * but revokes no lease. If the ensemble does not confirm it within two seconds, it throws, and they expire later.
     *
     * <p>It first tells all work under a lock or a term, such as that of {@link #withLock}, to stop, and waits for it.
     * That work can still use the client. If it outlasts its lock's delay plus a tenth of the session timeout (at most
     * 5 s), close throws TIMEOUT and leaves the session to expire, so that no successor starts early.
     *
     * <p>Called from such work or on a thread of the client, it returns at once, and keeps the JVM alive until it has
     * completed. Elsewhere it waits, also on an interrupted thread. Further calls only wait for the first.
     */
    @Override
    public void close() {
        Thread caller = Thread.currentThread();
        boolean isInside = core.threads.includesCurrent()
                || core.read(() -> core.works.stream().anyMatch(work -> work.runsOn(caller)));
        boolean isFirst = core.read(core.shutdown::begin);
        if (!isInside) {
            awaitClose(isFirst);
        } else if (isFirst) {
            inBackground(() -> {
                try {
                    awaitClose(true);
                } catch (SynodException e) {
                    System.getLogger("synod").log(System.Logger.Level.WARNING, e.getMessage());
                }
            });
        }
    }

    /** Like {@link #close}, for work that runs on the application's executors. Cancelling the future ends only the wait. */
    public CompletableFuture<Void> closeAsync() {
        boolean isFirst = core.read(core.shutdown::begin);
        return CompletableFuture.runAsync(() -> awaitClose(isFirst), SynodClient::inBackground);
    }

    private static void inBackground(Runnable job) {
        Thread thread = new Thread(job, "synod-close");
        thread.setDaemon(false);
        thread.start();
    }

    private void awaitClose(boolean isFirst) {
        SynodException error = core.shutdown.done.join();
        if (isFirst && error != null) {
            throw error.named("close", "");
        }
    }
}
