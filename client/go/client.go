// Package synod is a client of Synod, a coordination and discovery service.
//
// A [Client] reads, writes and watches nodes, holds locks, campaigns in elections, shares out work
// through queues, and registers and finds the instances of services. One client is enough for a
// process. It and the objects that it returns are safe for concurrent use.
//
// # Failover
//
// The client finds a responsive member and resends lost requests, and the ensemble executes each
// write once, so calls need no retry loop. A write fails with [ErrUnknownOutcome] if its context or
// its session ends after it was sent. A later read on the same client, without [Local] or [AtLeast],
// settles the question: a write that it does not see is never applied.
//
// # Background objects
//
// A [Lease], [Registration], [Resolver] or [Cache], and [Client.Lead], retry through outages and refusals
// until they are closed or have definitely ended. With [NewClient] and [InBackground], a program can start
// while the ensemble is down.
//
// # Contexts
//
// The context of a call limits only that call, not the life of the lock, watch or registration that
// it returns. A [Lock], [Term], [Lease] or [Session] has a context of its own, which is canceled
// before the ensemble can let it expire.
package synod

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// A Client is a connection to an ensemble that survives the loss of members.
type Client struct {
	settings  *settings
	uptime    func() time.Duration
	ctx       context.Context // of all goroutines
	cancel    context.CancelFunc
	workers   sync.WaitGroup
	names     *nameTable
	callbacks goroutineSet
	logs      callbackQueue

	closeOnce sync.Once
	closing   chan struct{} // closed when Close begins; the client stays usable until isClosed
	closed    chan struct{} // closed when Close is complete
	closeErr  error

	dialDeadline time.Duration // when Dial gives up, or 0

	// mu guards the fields below, and all connections, sessions, calls, streams and locks. Unexported
	// methods expect it to be held, unless they take a context or their names begin with "run".
	mu          sync.Mutex
	changed     broadcast // the connection, the session or a deadline
	isClosed    bool
	isHolder    bool  // it has had a hold or a lease
	conn        *conn // nil while disconnected
	route       route
	wake        alarm         // of runTimers
	late        time.Duration // the recent lateness of the timers
	namesAge    stopwatch     // since the members' names were resolved
	refusal     error         // of the login, while it is refused
	revision    uint64        // the highest in any response or event
	answered    uint64        // the highest in a response to a read or write
	ensemble    int           // how often the ensemble was replaced
	ready       []*call       // to be sent, except writes
	delayed     []*call       // wait for a retry, or for writes with unknown outcomes
	session     *session      // nil until a write needs one
	profile     profile
	leases      set[*owner]
	leasesByID  map[uint64][]*owner
	holds       set[*hold]
	streams     set[*stream]
	locks       set[*Lock]
	turns       map[string]*turn         // by the path of a lock
	registered  map[string]*Registration // by the path of an instance
	leftRecords set[string]              // the paths of drained instances that must outlast the client
	listeners   set[*statusListener]
	announced   StatusKind // Connected or Disconnected

	connections, sessionsEnded, locksLost atomic.Uint64 // these need no mu
}

// Dial returns a client that is connected to a member and logged in. It keeps trying until ctx
// ends, unless the configuration or the credentials are refused.
func Dial(ctx context.Context, config Config) (*Client, error) {
	settings, err := newSettings(config)
	if err != nil {
		return nil, &Error{Op: "dial", Code: ErrBadConfig, Err: err}
	}
	c := newClient(settings)
	if err := c.start(ctx); err != nil {
		c.Close()
		return nil, opError("dial", "", err)
	}
	return c, nil
}

// NewClient returns a client at once, and connects in the background for as long as that takes. It
// fails only with [ErrBadConfig]. [Client.Status] says why the client is not connected.
func NewClient(config Config) (*Client, error) {
	settings, err := newSettings(config)
	if err != nil {
		return nil, &Error{Op: "new client", Code: ErrBadConfig, Err: err}
	}
	c := newClient(settings)
	c.startWorkers()
	return c, nil
}

func newClient(settings *settings) *Client {
	c := &Client{
		settings: settings, uptime: uptime, route: newRoute(settings.Endpoints),
		leases: set[*owner]{}, holds: set[*hold]{}, streams: set[*stream]{}, locks: set[*Lock]{},
		leasesByID: map[uint64][]*owner{}, turns: map[string]*turn{}, registered: map[string]*Registration{},
		leftRecords: set[string]{},
		listeners:   set[*statusListener]{}, announced: Disconnected, closing: make(chan struct{}), closed: make(chan struct{}),
	}
	c.logs.callbacks = &c.callbacks
	c.logs.onDropped = func(count int) { c.printf("synod: %d log lines were dropped", count) }
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.names = newNameTable(c.ctx, true)
	return c
}

func (c *Client) startWorkers() {
	c.profile.since = c.uptime()
	c.locked(func() { c.wake.start(c.pollPause(c.uptime()), c.runTimers) })
	c.workers.Go(c.runConnections)
}

func (c *Client) start(ctx context.Context) error {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		c.dialDeadline = c.uptime() + time.Until(deadline)
	}
	c.startWorkers()
	return c.await(ctx, &c.changed, func() (bool, error) {
		if c.conn != nil || c.refusal != nil {
			return true, c.refusal
		}
		return false, c.route.misconfiguration()
	})
}

// limit applies Config.RequestTimeout.
func (c *Client) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, hasDeadline := ctx.Deadline(); hasDeadline || c.settings.RequestTimeout < 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, c.settings.RequestTimeout)
}

// unlock sends the requests that have become possible, and releases mu.
func (c *Client) unlock() {
	if c.conn != nil && c.conn.stall == nil {
		c.sendReady()
		c.sendWrites()
	}
	c.flush()
	c.mu.Unlock()
}

// locked acquires mu for the duration of f.
func (c *Client) locked(f func()) {
	c.mu.Lock()
	defer c.unlock()
	f()
}

// await calls check with mu held, at first and after each notification, until it is done or fails.
func (c *Client) await(ctx context.Context, changed *broadcast, check func() (done bool, err error)) error {
	c.mu.Lock()
	defer c.unlock()
	for !c.isClosed {
		if err := ctx.Err(); err != nil {
			return c.interruption(err, nil)
		}
		if done, err := check(); done || err != nil {
			return err
		}
		next := changed.next()
		c.unlock()
		select {
		case <-next:
		case <-ctx.Done():
		case <-c.ctx.Done():
		}
		c.mu.Lock()
	}
	return ErrClosed
}

// interruption adds to a context's error what has delayed the call.
func (c *Client) interruption(err, lastRefusal error) *Error {
	e := toError(err)
	if problem := c.problem(); problem != nil {
		e.Message = problem.Error()
	} else if lastRefusal != nil {
		e.Message = lastRefusal.Error()
	}
	return e
}

// spawn starts a goroutine that Close waits for.
func (c *Client) spawn(f func()) error {
	if c.isClosed {
		return ErrClosed
	}
	c.workers.Go(f)
	return nil
}

// pollInterval grows with the lateness of the timers, so that the many clients of an overloaded process
// do not add to its load. It stays short beside the time for which a session or lease is safe, if any.
func pollInterval(wanted, late, safe time.Duration) time.Duration {
	const least, most = 100 * time.Millisecond, time.Second
	interval := clamp(wanted+4*late, least, most)
	if safe > 0 {
		return clamp(safe/16, least, interval)
	}
	return interval
}

// idleInterval returns a longer time between polls if nothing is held or due, and otherwise 0.
func (c *Client) idleInterval() time.Duration {
	conn := c.conn
	if c.isHolder || len(c.delayed) > 0 || conn != nil && (conn.search != nil || conn.away > 0 || conn.waited() > 0) {
		return 0
	}
	return clamp(c.settings.SessionTimeout/20, 0, 500*time.Millisecond)
}

func (c *Client) pollPause(now time.Duration) time.Duration {
	return pollInterval(c.idleInterval(), c.late, c.ownerExpiry(now)-now)
}

// alignPause shortens a pause so that it ends at a multiple of 100 ms on the wall clock. All libraries send their
// keepalives at such times, so that a member handles many in one wake-up. A wrong clock does no harm.
func alignPause(pause time.Duration, now time.Time) time.Duration {
	return now.Add(pause).Truncate(100 * time.Millisecond).Sub(now)
}

func (c *Client) noteLateness(late time.Duration) { c.late = clamp(late, c.late*15/16, time.Second) }

// runTimers does all work that is due at some time. It polls, because Go's timers stand still
// while the machine is suspended.
func (c *Client) runTimers() {
	c.mu.Lock()
	defer c.unlock()
	if c.ctx.Err() == nil {
		c.noteLateness(c.wake.take())
		c.wake.set(c.poll(c.uptime()))
	}
}

// poll returns the time until the next one.
func (c *Client) poll(now time.Duration) (pause time.Duration) {
	pause = c.expireHolds(now, alignPause(c.pollPause(now), time.Now()))
	pause = c.resumeCalls(now, pause)
	if c.conn != nil {
		c.renew(now)
		c.updateProfile(now)
		pause = c.checkConnection(now, pause)
	}
	if c.namesAge.exceeds(lookupRefresh) {
		c.refreshNames()
	}
	return pause
}
