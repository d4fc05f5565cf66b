package synod;

/** Opens sessions, numbers their writes, and resends those in order until each has a final response. */
final class Sessions {
    /** Null until a write needs one. */
    SessionState current;

    private final Core core;

    Sessions(Core core) {
        this.core = core;
    }

    SessionState.Barrier barrier() {
        return current == null
                ? SessionState.Barrier.NONE
                : new SessionState.Barrier(current, current.unknown, current.unconfirmed);
    }

    private SessionState need() {
        if (current == null) {
            current = new SessionState();
        }
        return current;
    }

    /** Waits for a session that is within its deadline. */
    Step<SessionState> await(Scope scope) {
        SessionState[] tried = {null};
        return scope.await(core.changed, () -> {
            core.checkOpen();
            if (tried[0] != null && tried[0].id == 0) {
                SynodException.throwIfAny(tried[0].ended);
            }
            tried[0] = need();
            if (current.isSafe()) {
                return current;
            }
            SynodException.throwIfAny(core.refusal);
            return null;
        });
    }

    void submit(Call call) {
        if (call.session != null && call.session != current) {
            call.fail(ErrorCode.SESSION_ENDED.error());
        } else {
            need().waiting.add(call);
        }
    }

    /** Returns the request that closes the session, or null. Releasing or revoking a lease may have to open one first. */
    Call close() {
        boolean isNeeded =
                current != null && (current.id != 0 || current.waiting.stream().anyMatch(call -> call.isCleanup));
        return isNeeded ? core.requests.submit(Call.write(Wire.SESSION_CLOSE, Wire.encode(), current)) : null;
    }

    void send() {
        SessionState session = current;
        if (session == null) {
            return;
        }
        if (session.binding != core.connection) {
            bind(session);
        }
        while (session.bound == core.connection
                && session.pausedBy == null
                && (session.sent < session.numbered.size() || session.numberNext())) {
            Call call = session.numbered.get(session.sent++);
            if (call.level > core.connection.level) { // that member would ignore an argument
                call.rejection =
                        ErrorCode.UNSUPPORTED.error("it needs feature level " + call.level + ": upgrade the ensemble");
                call.becomeFiller();
            }
            if (!call.isSettled) {
                call.a = call.seq;
                call.b = session.acknowledged;
                core.connection.send(call);
            }
        }
    }

    private void bind(SessionState session) {
        Call call = new Call(Wire.SESSION_ATTACH, Wire.encode(session.id, session.secret));
        if (session.id == 0) {
            call = new Call(
                    Wire.SESSION_OPEN,
                    Wire.encode(
                            Clock.toMillis(core.settings.sessionTimeout),
                            session.secret,
                            null,
                            core.settings.clientInfo));
            session.renewed = session.renewed == 0 ? Clock.now() : session.renewed; // the first copy may be executed
        }
        call.on(core.connection).onFinish((response, error) -> {
            if (session == current) {
                onBound(response, error);
            }
        });
        session.binding = core.connection;
        core.connection.awaitRenewal();
        core.connection.send(call);
    }

    private void onBound(Response response, SynodException error) {
        core.connection.unrenewed.stop();
        if (error != null && !current.numbered.isEmpty() && !isSessionError(error)) {
            core.connector.disconnect(error); // the session lives on, and could still apply those writes
        } else if (error != null) {
            end(error);
        } else if (response.result().id(0) == 0 || response.result().duration(1) == 0) {
            throw ErrorCode.BAD_MESSAGE.error("a session has no ID or timeout");
        } else if (response.result().number(2) > current.acknowledged + current.numbered.size()) {
            end(ErrorCode.SESSION_MOVED.error());
        } else {
            if (current.id == 0) {
                current.id = response.result().id(0);
                current.extend(current.renewed, response.result().duration(1));
                current.claimRenewal(core.connection, current.renewed); // opening counts as one
            }
            current.bound = core.connection;
            current.sent = 0;
            current.pausedBy = null;
            current.locks.resume();
            core.keepalives.renew(Clock.now());
            core.changed.fire();
        }
    }

    private static boolean isSessionError(SynodException error) {
        return SynodException.has(error, ErrorCode.SESSION_ENDED, ErrorCode.SESSION_MOVED, ErrorCode.WRONG_SECRET);
    }

    /** Arranges to resend a refused write and those after it, whose copies are out of order. */
    void rewind(Call call) {
        current.sent = (int) (call.seq - current.acknowledged - 1);
        current.pausedBy = call;
        core.connection.forget(current.numbered.subList(current.sent, current.numbered.size()));
    }

    void onResponse(Call call, Response response) {
        SynodException error = response.error();
        if (error != null && isSessionError(error)) {
            if (call.copies == 1) {
                call.fail(error);
            }
            end(error);
        } else if (call.isCleanup && SynodException.has(error, ErrorCode.NO_SPACE) && response.revision() == 0) {
            core.requests.retry(call, error); // a full journal would refuse the filler too
        } else if (error != null && response.revision() == 0) {
            // The number is still unused, unless an earlier copy was executed. The filler then gets that copy's
            // response, and only the original write can have succeeded.
            call.rejection = SynodException.first(call.rejection, error);
            if (call.copies == 1) {
                call.fail(call.rejection);
            }
            call.becomeFiller();
            core.requests.retry(call, error);
        } else {
            if (current.acknowledged < current.unknown) {
                core.timers.wake(); // reads may wait for it
            }
            current.settle(call);
            if (error == null && call.isFinished && call.onLate != null) {
                call.onLate.accept(response);
            }
            if (error != null && call.rejection != null) {
                call.fail(call.rejection);
            } else {
                call.finish(response, error);
            }
        }
    }

    /** Gives the session up. Writes that were never sent move to a new one. */
    void end(SynodException cause) {
        SessionState session = current;
        current = null;
        SynodException reason = session.id == 0 || SynodException.has(cause, ErrorCode.SESSION_ENDED)
                ? cause
                : ErrorCode.SESSION_ENDED.causedBy(cause);
        core.keepalives.end(session, reason);
        session.locks.end(reason);
        if (session.id != 0) {
            core.notifications.onSessionEnded(reason);
        }
        if (core.connection != null) {
            core.connection.forget(session.numbered);
        }
        session.numbered.forEach(call -> call.abandon(reason));
        for (Call call : session.waiting) {
            if (session.id == 0 || core.isClosed) {
                call.fail(reason);
            } else if (!call.isFinished) {
                submit(call);
            }
        }
        session.numbered.clear();
        session.waiting.clear();
        core.timers.wake();
        core.publishers.values().forEach(Publisher::wake);
    }
}
