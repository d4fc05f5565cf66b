package synod

import "sync/atomic"

// Status describes a client's connection.
type Status struct {
	Endpoint string // the address of the current member; empty while disconnected
	Session  uint64 // the current session's ID, or 0

	// Err says why requests wait and watches and resolvers may be out of date. It is [ErrNotRenewed] if the
	// client is connected, but no keepalive was confirmed in time. Otherwise it is nil.
	Err error
}

// Status returns the state of the connection, without a request.
func (c *Client) Status() Status {
	c.mu.Lock()
	defer c.unlock()
	return c.status()
}

func (c *Client) status() Status {
	status := Status{Err: c.problem()}
	if c.conn != nil {
		status.Endpoint = c.conn.address
	}
	if c.session != nil {
		status.Session = c.session.id
	}
	if status.Err == nil && status.Session != 0 && !c.session.isSafe(c.uptime()) {
		status.Err = ErrNotRenewed
	}
	return status
}

// Statistics has the counts since a client was created, for export as metrics.
type Statistics struct {
	Reconnections uint64 // how often it was [Connected] again after it was [Disconnected]
	SessionsEnded uint64 // how often it had the status change [SessionEnded]
	LocksLost     uint64 // the locks and terms that ended without a release or [Client.Close]
}

// Statistics returns the client's counts, without a request.
func (c *Client) Statistics() Statistics {
	return Statistics{orDefault(c.connections.Load(), 1) - 1, c.sessionsEnded.Load(), c.locksLost.Load()}
}

func (c *Client) problem() error {
	switch {
	case c.isClosed:
		return ErrClosed
	case c.refusal != nil:
		return c.refusal
	case c.conn == nil && c.route.misconfiguration() != nil: // such as a revoked certificate
		return &Error{Code: toError(c.route.misconfiguration()).Code, Err: ErrNoQuorum, Message: c.route.describe()}
	case c.conn == nil, c.conn.stall != nil:
		return errorf(ErrNoQuorum, "%s", c.route.describe())
	case c.conn.isLeaderless():
		return errorf(ErrNoQuorum, "%s has no leader", c.conn.address)
	}
	return nil
}

// A StatusKind says what has happened to a client.
type StatusKind string

// The kinds of status changes.
const (
	Connected    StatusKind = "connected"     // it is connected and logged in, for the first time or again
	Disconnected StatusKind = "disconnected"  // its connection is lost, or its member does not respond
	SessionEnded StatusKind = "session_ended" // its session has expired or was ended, with its locks and ephemeral nodes
)

// A StatusChange is one notification of [Client.OnStatusChange].
type StatusChange struct {
	Kind StatusKind
	Err  error // the reason; nil for Connected
}

type statusListener struct {
	queue      callbackQueue
	report     func(StatusChange)
	isCanceled atomic.Bool
}

func (l *statusListener) add(change StatusChange) {
	l.queue.add(func() {
		if !l.isCanceled.Load() {
			l.report(change)
		}
	})
}

// OnStatusChange calls report for each change, in order, until cancel is called. If the client is connected,
// the first is [Connected]. Closing the client is not reported, nor is a move to another member that ends in time.
//
// The function runs on a goroutine of its own, and may block or use the client. If it falls 1,024 changes
// behind, the oldest are dropped, and that is logged.
func (c *Client) OnStatusChange(report func(StatusChange)) (cancel func()) {
	l := &statusListener{report: report}
	l.queue.callbacks = &c.callbacks
	l.queue.onDropped = func(count int) { c.warnf("synod: a slow function has missed %d status changes", count) }
	c.locked(func() {
		if c.listeners[l] = true; c.announced == Connected && !c.isClosed {
			l.add(StatusChange{Kind: Connected})
		}
	})
	return func() {
		l.isCanceled.Store(true)
		c.locked(func() { delete(c.listeners, l) })
	}
}

// announce reports a change, unless it only repeats the state of the connection.
func (c *Client) announce(kind StatusKind, reason error) {
	if c.isClosed || kind == c.announced {
		return
	}
	if kind == SessionEnded {
		c.sessionsEnded.Add(1)
	} else if c.announced = kind; kind == Connected {
		c.connections.Add(1)
	}
	for l := range c.listeners {
		l.add(StatusChange{kind, reason})
	}
}
