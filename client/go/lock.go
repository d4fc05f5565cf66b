package synod

import (
	"context"
	"errors"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

// A LockOption modifies [Client.Lock] and [Client.WithLock].
type LockOption interface{ applyLock(*lockOptions) }

type lockOptions struct {
	flags, holders uint64
	delay          time.Duration
	value          []byte
	runsWork       bool        // for WithLock and Lead
	onQueued       func()      // may be nil
	onRefusal      func(error) // only for Lead
}

func (o lockOptions) isExclusive() bool { return o.flags&flagShared == 0 && o.holders <= 1 }

type lockOption func(*lockOptions)

func (o lockOption) applyLock(l *lockOptions) { o(l) }

// Shared holds the lock together with other shared holders, but never with an exclusive one.
func Shared() LockOption { return lockOption(func(o *lockOptions) { o.flags |= flagShared }) }

// WithHolders makes the lock a semaphore for n holders. All contenders must give the same number.
func WithHolders(n int) LockOption { return lockOption(func(o *lockOptions) { o.holders = uint64(n) }) }

// WithDelay keeps the lock unavailable for d if this holder loses it instead of releasing it.
func WithDelay(d time.Duration) LockOption { return lockOption(func(o *lockOptions) { o.delay = d }) }

// WithValue describes the holder, for "synod locks" and [Client.Leader].
func WithValue(value []byte) LockOption { return lockOption(func(o *lockOptions) { o.value = value }) }

func (o lockOptions) with(options []LockOption) lockOptions {
	for _, option := range options {
		option.applyLock(&o)
	}
	return o
}

// A Lock is one grant of a distributed lock.
type Lock struct {
	client    *Client
	path      string
	turn      *turn  // if the session owns the contender
	lease     uint64 // otherwise
	owner     *owner
	session   *session
	contender string
	from      uint64  // the first revision that a watch has to report
	stream    *stream // its own watch, unless the session's follows it
	isWatched bool    // a watch has started, so a loss would be noticed
	changed   broadcast
	token     uint64
	lost      error
	hold      *hold
	term      *Term // if it was won in an election
	runsWork  bool  // it is held for a function that Close waits for
}

var errReleased = errorf(ErrNotHeld, "it was released")

// A turn queues the goroutines that want one lock, because a session can contend only once.
type turn struct {
	taken     chan struct{}
	users     int
	hasWarned bool
}

// Lock waits until it holds the lock at path or ctx ends, also through outages and lost sessions.
// Clients get a lock in the order of their requests. Goroutines of one client exclude each other
// too, so a lock is not reentrant. After an error, the lock is neither held nor awaited.
//
// A session's locks share a watch that notices their loss. A lock that needs its own fails with
// [ErrLimit] at the limit of watches.
func (c *Client) Lock(ctx context.Context, path string, options ...LockOption) (*Lock, error) {
	l, err := c.lock(ctx, path, lockOptions{}.with(options))
	return l, opError("lock", path, err)
}

// TryLock is like Lock, but fails with [ErrHeld] instead of waiting for another holder.
func (c *Client) TryLock(ctx context.Context, path string, options ...LockOption) (*Lock, error) {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	l, err := c.lock(ctx, path, lockOptions{flags: flagTry}.with(options))
	return l, opError("lock", path, err)
}

func (c *Client) lock(ctx context.Context, path string, o lockOptions) (*Lock, error) {
	if err := checkPath(path); err != nil {
		return nil, err
	}
	for pauses := (backoff{}); ; {
		if c.isClosing() {
			return nil, ErrClosed
		}
		l := &Lock{client: c, path: path}
		err := l.acquire(ctx, o)
		if err == nil {
			return l, nil
		}
		c.locked(func() { l.release() })
		// ErrExists means that an earlier release has failed, which the one above has made up for.
		if !isOutage(err) && !isAny(err, ErrNotHeld, ErrNoLease, ErrNotRenewed, ErrExists) {
			return nil, err
		}
		if ctx.Err() != nil && toError(err).Code == ErrTimeout {
			return nil, err // it names the step that was waiting
		}
		if !sleep(ctx, pauses.next(), nil) {
			c.locked(func() { err = c.interruption(ctx.Err(), nil) })
			return nil, err
		}
	}
}

func (l *Lock) acquire(ctx context.Context, o lockOptions) error {
	c := l.client
	if err := l.takeTurn(ctx, o); err != nil {
		return err
	}
	if err := l.findOwner(ctx); err != nil {
		return err
	}
	body := wire.Array(7).Str(l.path).Uint(o.flags).Bin(o.value).Array(0).Uint(o.holders).Uint(toMillis(o.delay)).Uint(l.lease)
	if _, err := c.do(ctx, &call{op: opAcquire, body: body, isWrite: true, session: l.session, onFinish: l.onQueued}); err != nil {
		return err
	}
	if err := c.await(ctx, &l.changed, func() (bool, error) { return l.isWatched, l.lost }); err != nil {
		return err
	}
	if o.onQueued != nil {
		o.onQueued()
	}
	if err := c.await(ctx, &l.changed, func() (bool, error) { return l.isWatched && l.token != 0, l.lost }); err != nil {
		return err
	}
	// A grant that arrives after the deadline counts only after the next renewal.
	return c.await(ctx, &c.changed, func() (bool, error) {
		if l.lost == nil && l.owner.isSafe(c.uptime()) {
			l.hold = c.newHold(l.owner, func() { l.release() })
			l.hold.delay, l.hold.onEnd, l.runsWork = o.delay, l.noteLoss, o.runsWork
		}
		return l.hold != nil, l.lost
	})
}

func (l *Lock) noteLoss(reason error) {
	if reason != errReleased && !isAny(reason, ErrClosed) {
		l.client.locksLost.Add(1)
		l.client.warnf("%v", l.notHeld("lock", reason))
	}
}

// takeTurn waits for the session's place in the queue. A lock for several holders goes without it.
func (l *Lock) takeTurn(ctx context.Context, o lockOptions) (err error) {
	c := l.client
	c.mu.Lock()
	defer c.unlock()
	t := c.turns[l.path]
	switch {
	case t == nil:
		t = &turn{taken: make(chan struct{}, 1)}
		c.turns[l.path] = t
	case !o.isExclusive():
		return nil
	case o.flags&flagTry != 0:
		return ErrHeld
	}
	t.users++
	c.unlock()
	err = l.awaitTurn(ctx, t)
	if c.mu.Lock(); err != nil {
		l.leaveTurn(t)
	}
	return err
}

// awaitTurn points out a long wait, because a goroutine that holds the lock already would wait for ever.
func (l *Lock) awaitTurn(ctx context.Context, t *turn) error {
	const hint = "another call of this client holds or awaits the lock, and locks are not reentrant"
	c := l.client
	select {
	case t.taken <- struct{}{}:
		l.turn = t
		return nil
	default:
	}
	overdue := time.AfterFunc(c.settings.SessionTimeout, func() {
		c.locked(func() {
			if !t.hasWarned {
				t.hasWarned = true
				c.warnf("synod: lock %s: still waiting: %s", l.path, hint)
			}
		})
	})
	defer overdue.Stop()
	select {
	case t.taken <- struct{}{}:
		l.turn = t
		return nil
	case <-ctx.Done():
		var err error
		c.locked(func() { err = c.interruption(ctx.Err(), errors.New(hint)) })
		return err
	case <-c.closing:
		return ErrClosed
	}
}

func (l *Lock) leaveTurn(t *turn) {
	if t.users--; t.users == 0 {
		delete(l.client.turns, l.path)
	}
}

func (l *Lock) findOwner(ctx context.Context) error {
	c := l.client
	if l.turn != nil {
		return c.withSession(ctx, func(s *session) {
			l.session = s
			l.relyOn(&s.owner)
			s.locks.open(c, s)
		})
	}
	lease, err := c.grant(ctx, c.settings.SessionTimeout)
	if err == nil {
		c.locked(func() {
			l.lease = lease.id
			c.addLease(lease)
			l.relyOn(lease)
		})
	}
	return err
}

func (l *Lock) relyOn(o *owner) {
	l.owner, l.client.locks[l] = o, true
	o.addDependent(l, l.lose)
	if l.client.isClosing() {
		l.lose(ErrClosed)
	}
}

func (l *Lock) onQueued(r *response, err error) {
	if isAny(err, ErrHeld) && l.lease == 0 {
		delete(l.client.locks, l) // there is nothing to release
	}
	if err != nil {
		return
	}
	if l.token, l.contender = r.result.Uint(), r.result.Str(); l.contender == "" {
		l.lose(errorf(ErrBadMessage, "the result names no contender"))
		return
	}
	l.from = r.revision + 1
	if l.isWatched = l.session != nil && l.session.locks.add(l); !l.isWatched {
		l.watchAlone()
	}
}

// watchAlone watches the contender. That continues from a known revision, and so needs no quorum round.
func (l *Lock) watchAlone() {
	l.isWatched = false
	l.stream = &stream{path: l.contender, scope: scopeNode, consistency: atLeast, from: l.from, isStarted: true, onEvent: l.onEvent}
	l.stream.onStart = func() {
		l.isWatched = true
		l.changed.notify()
	}
	l.stream.onEnd = func(err error) {
		if isAny(err, ErrDenied) { // the permission to lock covers only an existing contender
			err = &Error{Code: ErrNotHeld, Err: err}
		}
		l.lose(err)
	}
	l.client.openStream(l.stream)
}

func (l *Lock) onEvent(event Event, _ int) {
	if event.IsState {
		l.onState(event.Nodes)
	}
	for _, change := range event.Changes {
		l.onChange(change)
	}
}

func (l *Lock) onState(nodes []Node) {
	for i := range nodes {
		if node := &nodes[i]; node.Path == l.contender && node.Owner == l.owner.id {
			l.onToken(node.Token)
			return
		}
	}
	l.lose(errorf(ErrNotHeld, "its contender was deleted"))
}

func (l *Lock) onChange(change Change) {
	switch change.Kind {
	case Granted:
		l.onToken(change.Revision)
	case Deleted:
		l.lose(errorf(ErrNotHeld, "its contender was deleted (%v)", change.Cause))
	}
}

func (l *Lock) onToken(token uint64) {
	if l.token == 0 {
		l.token = token
		l.changed.notify()
	}
}

func (l *Lock) lose(reason error) {
	if l.lost == nil {
		l.lost = reason
	}
	if l.hold != nil {
		l.hold.end(reason)
	}
	l.changed.notify()
}

// release gives up whatever acquire has obtained. It returns the RELEASE, if one is needed. The next
// goroutine need not wait for it, because a session's writes keep their order.
func (l *Lock) release() (request *call) {
	c := l.client
	l.lose(errReleased)
	if l.hold != nil {
		c.dropHold(l.hold)
	}
	if l.owner != nil {
		delete(l.owner.dependents, l)
	}
	if c.locks[l] && l.owner.err == nil {
		body := wire.Array(6).Str(l.path).Uint(0).Nil().Array(0).Uint(0).Uint(l.lease)
		if l.lease == 0 || l.contender != "" {
			request = c.submit(&call{op: opRelease, body: body, isWrite: true, isCleanup: true, session: l.session})
		}
		if l.lease != 0 {
			c.dropLease(l.owner)
			c.submit(revocation(l.lease))
		}
	}
	if delete(c.locks, l); l.runsWork {
		c.changed.notify()
	}
	if l.stream != nil {
		l.stream.end(ErrNotHeld)
	} else if l.session != nil {
		l.session.locks.remove(l)
	}
	if l.turn != nil {
		<-l.turn.taken
		l.leaveTurn(l.turn)
		l.turn = nil
	}
	return request
}

// Context is canceled when the lock is released or lost. If the client is cut off, that happens
// before the ensemble can grant the lock to another. Only an operator who ends the session or deletes
// the contender does not wait for it. A process can still be paused between a check and a write, so
// writes should carry the Guard.
func (l *Lock) Context() context.Context { return l.hold }

// Bind returns a context with the values of ctx that ends with ctx or with the lock's Context. The
// caller must call cancel when its work is done.
func (l *Lock) Bind(ctx context.Context) (bound context.Context, cancel context.CancelFunc) {
	return l.hold.bind(ctx)
}

func (h *hold) bind(ctx context.Context) (context.Context, context.CancelFunc) {
	both, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-h.Done():
			cancel()
		case <-both.Done():
		}
	}()
	return boundContext{both, cancel, h}, cancel
}

// A boundContext checks the lock at each use, and so does not depend on the relaying goroutine.
type boundContext struct {
	context.Context
	cancel context.CancelFunc
	hold   *hold
}

func (c boundContext) Err() error {
	if c.hold.Err() != nil {
		c.cancel()
	}
	return c.Context.Err()
}

func (c boundContext) Done() <-chan struct{} {
	_ = c.Err()
	return c.Context.Done()
}

// Token returns the fencing token, which is higher than those of the lock's earlier grants.
func (l *Lock) Token() uint64 { return l.token }

// Guard returns the condition that this grant still lasts.
func (l *Lock) Guard() Guard { return Guard{l.path, l.token} }

// Err returns nil while the lock is held. Afterwards it returns [ErrNotHeld], with the reason.
func (l *Lock) Err() error { return l.notHeld("lock", l.hold.cause()) }

func (l *Lock) notHeld(op string, reason error) error {
	if reason != nil && !isAny(reason, ErrNotHeld) {
		reason = &Error{Code: ErrNotHeld, Err: reason}
	}
	return opError(op, l.path, reason)
}

// Unlock cancels the lock's context and releases the lock, even if ctx has ended. It waits for the
// confirmation until ctx ends or the session's deadline passes; the release then goes on in the
// background. It returns [ErrNotHeld] at once if the lock was lost or released before.
func (l *Lock) Unlock(ctx context.Context) error {
	c := l.client
	var lost error
	var request *call
	ctx = c.giveUp(ctx, func() { lost, request = l.hold.cause(), l.release() })
	if lost != nil {
		return l.notHeld("unlock", lost)
	}
	err := c.confirm(ctx, request, l.owner.remaining(c.uptime()))
	if isAny(err, ErrSessionEnded, ErrNoLease, ErrNotHeld) { // only the release has revealed the loss
		c.locksLost.Add(1)
		return l.notHeld("unlock", err)
	}
	return opError("unlock", l.path, err)
}

// giveUp calls end with mu held. It returns ctx, or a replacement if end has canceled it.
func (c *Client) giveUp(ctx context.Context, end func()) context.Context {
	wasActive := ctx.Err() == nil
	if c.locked(end); wasActive && ctx.Err() == context.Canceled {
		return context.Background()
	}
	return ctx
}

// confirm waits for a write that cleans up. Unlike wait, it never abandons the write.
func (c *Client) confirm(ctx context.Context, request *call, timeout time.Duration) (err error) {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case <-request.done:
		return request.err
	case <-ctx.Done():
		c.locked(func() { err = c.interruption(ctx.Err(), request.refusal) })
		return err
	}
}
