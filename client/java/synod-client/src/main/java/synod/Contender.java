package synod;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;

/** One attempt to get a lock, and then its grant. */
final class Contender {
    static final SynodException RELEASED = ErrorCode.NOT_HELD.error("it was released");

    final Core core;
    final String path;
    /** Null until it has one. */
    Owner owner;
    /** The path of its node, or empty. */
    String node = "";
    /** The first revision after its ACQUIRE. */
    long from;

    long token;
    /** Null until the lock is held. */
    Hold hold;
    /** The thread that has closed its Lock, or null. */
    Thread closer;

    private final LockOption.Values options;
    private final Signal changed;
    /** The thread that has waited for it in a blocking call, or null. */
    private final Thread caller;
    /** Null if a lease owns the node. */
    private SessionState session;
    /** Its own watch, or null while the session's follows it. */
    private Subscription subscription;
    /** A watch has started, so a loss would be noticed. */
    private boolean isWatched;

    private SynodException lost;

    private Contender(Core core, String path, LockOption.Values options, Thread caller) {
        this.caller = caller;
        this.core = core;
        this.path = path;
        this.options = options;
        changed = new Signal(core);
    }

    /** Waits for a lock, also through outages and lost sessions. After a failure, it is neither held nor awaited. */
    static Step<Contender> lock(Core core, Scope scope, String path, LockOption.Values options) {
        Text.checkPath(path);
        core.shutdown.checkNotBegun();
        scope.limit(options.timeout > 0 ? options.timeout : core.settings.requestTimeout);
        if (options.isExclusive() && !options.isTry()) {
            checkNesting(core, path, scope.caller);
        }
        core.lockWaits.add(scope);
        return contend(core, scope, path, options).handle((contender, error) -> {
            core.lockWaits.remove(scope);
            if (error == null) {
                return Step.of(contender);
            }
            boolean isTimeout = error.code() == ErrorCode.HELD && (options.flags & Wire.TRY) == 0;
            return Step.failed(isTimeout ? ErrorCode.TIMEOUT.causedBy(error) : error);
        });
    }

    /** Refuses a wait that cannot end. A plain lock belongs to no thread, so another one may still close it. */
    private static void checkNesting(Core core, String path, Thread caller) {
        if (caller == null || !core.turns.containsKey(path)) {
            return;
        }
        if (core.works.stream().anyMatch(work -> work.path().equals(path) && work.runsOn(caller))) {
            throw ErrorCode.EXISTS.error("this thread works under that lock, which is not reentrant");
        }
        if (core.turns.get(path).iterator().next().caller == caller && !core.hasWarnedOfNesting) {
            core.hasWarnedOfNesting = true;
            core.threads.warn("the thread " + caller.getName() + " waits for " + path
                    + ", which it has locked itself: locks are not reentrant");
        }
    }

    private static Step<Contender> contend(Core core, Scope scope, String path, LockOption.Values options) {
        Backoff pauses = new Backoff();
        return Step.repeat(() -> {
            core.checkOpen();
            Contender contender = new Contender(core, path, options, scope.caller);
            return contender.acquire(scope).handle((done, error) -> {
                if (error == null) {
                    return Step.of(contender);
                }
                contender.release();
                // EXISTS means that an earlier release has failed, which the one above has made up for.
                boolean isTemporary = SynodException.isOutage(error)
                        || SynodException.has(
                                error, ErrorCode.NOT_HELD, ErrorCode.NO_LEASE, ErrorCode.NOT_RENEWED, ErrorCode.EXISTS);
                return isTemporary ? scope.sleep(pauses.next()).map(slept -> null) : Step.failed(error);
            });
        });
    }

    Thread caller() {
        return caller;
    }

    private Step<Void> acquire(Scope scope) {
        return findOwner(scope)
                .then(found -> enqueue(scope))
                .then(queued -> until(scope, changed, () -> isWatched))
                .then(watched -> {
                    options.onQueued.run();
                    return until(scope, changed, () -> isWatched && token != 0);
                })
                // A grant that arrives after the deadline counts only after the next renewal.
                .then(granted -> until(scope, core.changed, owner::isSafe))
                .map(safe -> {
                    hold = new Hold(core, owner, this::release);
                    hold.delay = options.delay;
                    hold.onEnd = this::countLoss;
                    return null;
                });
    }

    private void countLoss(SynodException reason) {
        if (reason != RELEASED && !SynodException.has(reason, ErrorCode.CLOSED, ErrorCode.CANCELLED)) {
            core.notifications.locksLost.incrementAndGet();
        }
    }

    private Step<Void> until(Scope scope, Signal signal, BooleanSupplier condition) {
        return scope.until(signal, () -> {
            SynodException.throwIfAny(lost);
            return condition.getAsBoolean();
        });
    }

    /** A session can contend only once, so further contenders wait for their turn. Those that can share get a lease. */
    private Step<Void> findOwner(Scope scope) {
        boolean isTaken = core.turns.containsKey(path);
        if (isTaken && !options.isExclusive()) {
            return core.keepalives.grant(scope, core.settings.sessionTimeout).map(lease -> {
                core.keepalives.keep(lease);
                return adopt(lease);
            });
        }
        if (isTaken && options.isTry()) {
            return Step.failed(ErrorCode.HELD.error());
        }
        Set<Contender> turn = core.turns.computeIfAbsent(path, key -> new LinkedHashSet<>());
        turn.add(this);
        return scope.until(changed, () -> turn.iterator().next() == this)
                .then(first -> core.sessions.await(scope))
                .map(current -> {
                    session = current;
                    session.locks.open(core, session);
                    return adopt(current);
                });
    }

    private Void adopt(Owner found) {
        owner = found;
        core.contenders.add(this);
        owner.contenders.add(this);
        return null;
    }

    /** Reports whether it had an owner until now. */
    private boolean disown() {
        return core.contenders.remove(this) && owner.contenders.remove(this);
    }

    private long leaseId() {
        return session == null ? owner.id : 0;
    }

    private Step<Void> enqueue(Scope scope) {
        byte[] body = Wire.encode(
                path,
                options.flags | (options.isTry() ? Wire.TRY : 0),
                options.value,
                List.of(),
                options.holders,
                Clock.toMillis(options.delay),
                leaseId());
        return scope.send(Call.write(Wire.ACQUIRE, body, session)).handle((response, error) -> {
            if (session != null && SynodException.has(error, ErrorCode.HELD)) {
                disown(); // there is nothing to release
            }
            SynodException.throwIfAny(error);
            token = response.result().number(0);
            node = response.result().text(1);
            if (node.isEmpty()) {
                throw ErrorCode.BAD_MESSAGE.error("the result names no contender");
            }
            from = response.revision() + 1;
            isWatched = session != null && session.locks.add(this);
            if (!isWatched) {
                watchAlone(from);
            }
            return Step.of(null);
        });
    }

    /** Watches its node. That continues from a known revision, and so needs no quorum round. */
    void watchAlone(long revision) {
        if (lost != null) {
            return;
        }
        isWatched = false;
        subscription = new Subscription(core, node);
        subscription.consistency = Wire.AT_LEAST;
        subscription.from = revision;
        subscription.isStarted = true;
        subscription.onStart = () -> {
            isWatched = true;
            changed.fire();
        };
        subscription.onEvent = (event, size) -> onEvent(event);
        // The permission to lock covers only an existing contender.
        subscription.onEnd =
                error -> lose(error.code() == ErrorCode.DENIED ? ErrorCode.NOT_HELD.causedBy(error) : error);
        subscription.open();
    }

    private void onEvent(Event event) {
        if (event.isState()) {
            onState(event.nodes());
        }
        event.changes().forEach(this::onChange);
    }

    void onState(List<Node> nodes) {
        for (Node found : nodes) {
            if (found.path().equals(node) && found.stat().owner() == owner.id) {
                onToken(found.stat().token());
                return;
            }
        }
        lose(ErrorCode.NOT_HELD.error("its contender was deleted"));
    }

    void onChange(Change change) {
        if (change.kind() == Change.Kind.GRANTED) {
            onToken(change.revision());
        } else if (change.kind() == Change.Kind.DELETED) {
            lose(ErrorCode.NOT_HELD.error("its contender was deleted (" + change.cause() + ")"));
        }
    }

    private void onToken(long granted) {
        token = token == 0 ? granted : token;
        changed.fire();
    }

    void lose(SynodException reason) {
        lost = SynodException.first(lost, reason);
        if (hold != null) {
            hold.end(reason);
        }
        changed.fire();
    }

    /**
     * Gives up whatever it has obtained, and returns the RELEASE if one is needed. The next contender of this client need
     * not wait for that, because a session's writes keep their order.
     */
    Call release() {
        lose(RELEASED);
        if (hold != null) {
            hold.forget();
        }
        Call call = null;
        if (disown() && owner.ended == null) {
            if (session != null || !node.isEmpty()) {
                byte[] body = Wire.encode(path, 0, null, List.of(), 0, leaseId());
                call = core.requests.submit(
                        Call.write(Wire.RELEASE, body, session).asCleanup());
            }
            if (session == null) {
                core.keepalives.end(owner, RELEASED);
                core.keepalives.revoke(owner.id);
            }
        }
        if (subscription != null) {
            subscription.end(RELEASED);
        } else if (session != null) {
            session.locks.remove(this);
        }
        Set<Contender> turn = core.turns.get(path);
        if (turn != null && turn.remove(this)) {
            if (turn.isEmpty()) {
                core.turns.remove(path);
            } else {
                turn.iterator().next().changed.fire();
            }
        }
        return call;
    }

    static SynodException notHeld(SynodException reason) {
        return reason.code() == ErrorCode.NOT_HELD ? reason : ErrorCode.NOT_HELD.causedBy(reason);
    }

    /** Releases a lock that was held, and waits for the confirmation until the owner's deadline. */
    Step<Void> unlock(Scope scope) {
        SynodException cause = hold.cause();
        Call call = release();
        if (cause != null) {
            return Step.failed(notHeld(cause));
        }
        return scope.limit(owner.remaining())
                .confirm(call)
                .recover(
                        error -> {
                            countLoss(error); // only the release has revealed it
                            return Step.failed(notHeld(error));
                        },
                        ErrorCode.SESSION_ENDED,
                        ErrorCode.NO_LEASE,
                        ErrorCode.NOT_HELD)
                .discard();
    }
}
