package synod

import (
	"bytes"
	"context"
)

// A Term is one period of leadership. An election is an exclusive lock with the candidate's value.
type Term struct{ lock *Lock }

// Campaign waits until the caller leads the election at path, as [Client.Lock] waits for a lock.
// Of the options, only [WithDelay] applies.
func (c *Client) Campaign(ctx context.Context, path string, value []byte, options ...LockOption) (*Term, error) {
	return c.campaign(ctx, path, value, lockOptions{}.with(options))
}

func (c *Client) campaign(ctx context.Context, path string, value []byte, o lockOptions) (*Term, error) {
	if !o.isExclusive() || o.value != nil {
		return nil, opError("campaign", path, errorf(ErrBadArgument, "only WithDelay applies to an election"))
	}
	o.value = value
	lock, err := c.lock(ctx, path, o)
	if err != nil {
		return nil, opError("campaign", path, err)
	}
	term := &Term{lock}
	c.locked(func() { lock.term = term })
	return term, nil
}

// Term returns this client's current term in the election at path, from [Client.Lead] or [Client.Campaign].
// It returns nil if the client does not lead. It sends no request, and reads the clock as [Term.Err] does.
func (c *Client) Term(path string) *Term {
	c.mu.Lock()
	defer c.unlock()
	for lock := range c.locks {
		if lock.path == path && lock.term != nil && lock.hold.cause() == nil {
			return lock.term
		}
	}
	return nil
}

// Context is canceled when the term ends, with the guarantees of [Lock.Context].
func (t *Term) Context() context.Context { return t.lock.Context() }

// Token returns the fencing token, which is higher than those of earlier terms.
func (t *Term) Token() uint64 { return t.lock.Token() }

// Guard returns the condition that this term still lasts.
func (t *Term) Guard() Guard { return t.lock.Guard() }

// Err returns nil during the term. Afterwards it returns [ErrNotHeld], with the reason.
func (t *Term) Err() error { return t.lock.Err() }

// Resign ends the term, like [Lock.Unlock].
func (t *Term) Resign(ctx context.Context) error { return t.lock.Unlock(ctx) }

// Proclaim changes the leader's value. After the term it fails with [ErrFenced].
func (t *Term) Proclaim(ctx context.Context, value []byte) error {
	_, err := t.lock.client.Set(ctx, t.lock.contender, value, t.Guard())
	if isAny(err, ErrNotFound) {
		err = ErrFenced
	}
	return opError("proclaim", t.lock.path, err)
}

// OnRefusal makes [Client.Lead] call report with each refusal that it will retry, and with nil whenever
// it has become a candidate. Other calls ignore it.
func OnRefusal(report func(error)) LockOption {
	return lockOption(func(o *lockOptions) { o.onRefusal = report })
}

// Lead campaigns, and calls work for each term, with a context that ends with the term or with ctx.
// If the term is lost when work returns, Lead ignores its result and campaigns again. Otherwise it
// resigns and returns that result. It also returns when ctx ends or the client is closed, and
// [Client.Close] waits for work.
//
// Lead retries a refused campaign: see [OnRefusal]. So that a mistake shows at once, it returns the refusal
// if it has never been a candidate, except for [ErrQuota], [ErrLimit] and [ErrNoSpace].
func (c *Client) Lead(ctx context.Context, path string, value []byte, work func(context.Context, *Term) error, options ...LockOption) error {
	o, wasCandidate := lockOptions{runsWork: true, onRefusal: func(error) {}}.with(options), false
	report := func(refusal error) { c.callbacks.call(func() { o.onRefusal(refusal) }) }
	o.onQueued = func() {
		wasCandidate = true
		report(nil)
	}
	for retries := c.newRetrier(); ; {
		term, err := c.campaign(ctx, path, value, o)
		if err != nil {
			isTemporary := wasCandidate || isAny(err, ErrQuota, ErrLimit, ErrNoSpace)
			if !isTemporary || isAny(err, ErrClosed) || ctx.Err() != nil {
				return err
			}
			report(err)
			if !sleep(ctx, retries.fail(err), c.closing) {
				c.locked(func() { err = c.interruption(ctx.Err(), err) })
				return opError("campaign", path, err)
			}
			continue
		}
		retries.reset()
		if wasDeposed, err := term.serve(ctx, work); !wasDeposed {
			return err
		}
		if !c.isClosing() {
			c.logf("synod: campaigning again for %s", path)
		}
	}
}

func (t *Term) serve(ctx context.Context, work func(context.Context, *Term) error) (wasDeposed bool, err error) {
	defer func() {
		// A write can be fenced before the watch reports the loss. The release then reveals it.
		if cause := t.lock.hold.cause(); cause != errReleased {
			wasDeposed = t.Resign(ctx) != nil && (cause != nil || isAny(err, ErrFenced) || isOutage(err))
		}
	}()
	return false, t.lock.runWork(ctx, func(ctx context.Context) error { return work(ctx, t) })
}

// A Leader is the current winner of an election.
type Leader struct {
	Value []byte
	Token uint64 // 0 if there is no leader
}

// contenders has the candidates of an election by path.
type contenders map[string]Leader

func newContenders(nodes []Node) contenders {
	all := contenders{}
	for _, node := range nodes {
		if node.Kind == KindContender {
			all[node.Path] = Leader{node.Data, node.Token}
		}
	}
	return all
}

func (all contenders) apply(change Change) {
	switch old := all[change.Path]; change.Kind {
	case Deleted:
		delete(all, change.Path)
	case Granted:
		all[change.Path] = Leader{old.Value, change.Revision}
	case Created, Modified:
		all[change.Path] = Leader{change.Data, old.Token}
	}
}

func (all contenders) leader() (leader Leader) {
	for _, contender := range all {
		if contender.Token > leader.Token {
			leader = contender
		}
	}
	return leader
}

// Leader returns the leader of the election at path, or fails with [ErrNoLeader].
func (c *Client) Leader(ctx context.Context, path string, options ...ReadOption) (Leader, error) {
	listing, err := c.List(ctx, path, options...)
	leader := newContenders(listing.Children).leader()
	if leader.Token == 0 && (err == nil || isAny(err, ErrNotFound)) {
		err = ErrNoLeader
	}
	return leader, opError("leader", path, err)
}

// A LeaderWatch follows the leader of an election.
type LeaderWatch struct {
	watch      *Watch
	contenders contenders
	reported   *Leader
}

// WatchLeader starts to follow the election at path. The caller must close the watch.
func (c *Client) WatchLeader(ctx context.Context, path string) (*LeaderWatch, error) {
	watch, err := c.Watch(ctx, path, WithChildren(), WithInitialState())
	if err != nil {
		return nil, err
	}
	return &LeaderWatch{watch: watch, contenders: contenders{}}, nil
}

// Next returns the latest leader, whose Token is 0 if there is none. After the first call, it waits
// until the leader or its value has changed. Its errors are those of [Watch.Next].
func (w *LeaderWatch) Next(ctx context.Context) (leader Leader, err error) {
	err = w.watch.takeAll(ctx, func(events []Event) bool {
		for _, event := range events {
			if event.IsState {
				w.contenders = newContenders(event.Nodes)
			}
			for _, change := range event.Changes {
				w.contenders.apply(change)
			}
		}
		latest := w.contenders.leader()
		if old := w.reported; old != nil && old.Token == latest.Token && bytes.Equal(old.Value, latest.Value) {
			return false
		}
		w.reported, leader = &latest, Leader{append([]byte(nil), latest.Value...), latest.Token}
		return true
	})
	return leader, opError("watch leader", w.watch.stream.path, err)
}

// Close ends the watch. It does not block, and returns nil.
func (w *LeaderWatch) Close() error { return w.watch.Close() }
