package synod

import (
	"context"
	"math"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

// A Lease owns nodes (see [WithLease]) like a session, but any client can renew it. This client
// does so until Done is closed, also after an outage or a restore that the lease has survived.
type Lease struct {
	client *Client
	owner  *owner
	done   chan struct{}
	hold   *hold // the latest; guarded by the client's mu
}

// GrantLease creates a lease that ends when it was not renewed for ttl, from 1 s to 7 days.
func (c *Client) GrantLease(ctx context.Context, ttl time.Duration) (*Lease, error) {
	o, err := c.grant(ctx, ttl)
	if err != nil {
		return nil, opError("grant lease", "", err)
	}
	lease, err := c.keep(ctx, o)
	return lease, opError("grant lease", "", err)
}

// KeepLease starts to renew an existing lease, or fails with [ErrNoLease].
func (c *Client) KeepLease(ctx context.Context, id uint64) (*Lease, error) {
	lease, err := c.keep(ctx, &owner{id: id})
	return lease, opError("keep lease", "", err)
}

func (c *Client) grant(ctx context.Context, ttl time.Duration) (*owner, error) {
	sent := c.uptime()
	r, err := c.do(ctx, &call{op: opLeaseGrant, body: wire.Array(2).Uint(toMillis(ttl)).Bin(c.clientInfo()), isWrite: true})
	if err != nil {
		return nil, err
	}
	o := &owner{id: r.result.Uint()}
	o.extend(sent, fromMillis(r.result.Uint()))
	return o, unreadable(&r.result)
}

func (c *Client) keep(ctx context.Context, o *owner) (*Lease, error) {
	if o.id == 0 {
		return nil, ErrNoLease
	}
	ctx, cancel := c.limit(ctx)
	defer cancel()
	l := &Lease{client: c, owner: o, done: make(chan struct{})}
	o.onEnd = func() { close(l.done) }
	c.locked(func() { c.addLease(o) })
	err := c.await(ctx, &c.changed, func() (bool, error) {
		if l.currentHold() == nil {
			c.wake.notify()
		}
		return l.hold != nil, o.err
	})
	if err != nil {
		c.locked(func() { c.endOwner(o, err) })
		return nil, err
	}
	return l, nil
}

// currentHold replaces a hold that has ended, once the lease has been renewed again.
func (l *Lease) currentHold() *hold {
	if c := l.client; (l.hold == nil || l.hold.Err() != nil) && l.owner.isSafe(c.uptime()) {
		l.hold = c.newHold(l.owner, func() {})
	}
	return l.hold
}

// ID returns the lease's ID, which is the Owner of its nodes.
func (l *Lease) ID() uint64 { return l.owner.id }

// Context is canceled when the lease ends or may soon expire, by Detach, and by closing the client.
// If the lease survives an outage, later calls return a new context.
func (l *Lease) Context() (ctx context.Context) {
	l.client.locked(func() { ctx = l.currentHold() })
	return ctx
}

// Done is closed when the client has stopped renewing the lease: it has ended, it was detached or
// revoked, or the client was closed.
func (l *Lease) Done() <-chan struct{} { return l.done }

// Err returns nil while the lease is certain to exist, and [ErrNotRenewed] while that is unknown.
// Once Done is closed, it returns [ErrNoLease] or [ErrClosed].
func (l *Lease) Err() (err error) {
	l.client.locked(func() {
		if err = l.owner.err; err == nil {
			err = l.currentHold().cause()
		}
	})
	return opError("lease", "", err)
}

// Detach stops renewing the lease. It then expires, unless another client keeps it.
func (l *Lease) Detach() { l.client.locked(func() { l.client.endLease(l.ID(), ErrClosed) }) }

// Revoke ends the lease and deletes its nodes. Like [Lock.Unlock], it takes effect even if ctx has
// ended.
func (l *Lease) Revoke(ctx context.Context) error {
	c, request := l.client, revocation(l.ID())
	ctx = c.giveUp(ctx, func() {
		c.endLease(l.ID(), ErrClosed)
		c.submit(request)
	})
	return opError("revoke lease", "", c.confirm(ctx, request, math.MaxInt64))
}

func revocation(lease uint64) *call {
	return &call{op: opRevoke, body: wire.Array(2).Uint(lease).Bool(false), isWrite: true, isCleanup: true}
}
