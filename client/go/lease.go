package synod

import (
	"context"
	"math"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

// A Lease owns nodes (see [WithLease]) like a session, but any client can renew it. This client
// does so until the lease's context is canceled.
type Lease struct {
	client *Client
	hold   *hold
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

func (c *Client) keep(ctx context.Context, o *owner) (lease *Lease, err error) {
	if o.id == 0 {
		return nil, ErrNoLease
	}
	ctx, cancel := c.limit(ctx)
	defer cancel()
	stopRenewing := func() { delete(c.leases, o) }
	c.locked(func() { c.leases[o] = true })
	err = c.await(ctx, &c.changed, func() (bool, error) {
		if o.isSafe(c.uptime()) {
			lease = &Lease{c, c.newHold(o, stopRenewing)}
		} else {
			c.wake.notify()
		}
		return lease != nil, o.err
	})
	if err != nil {
		c.locked(stopRenewing)
	}
	return lease, err
}

// ID returns the lease's ID, which is the Owner of its nodes.
func (l *Lease) ID() uint64 { return l.hold.owner.id }

// Context is canceled when the lease ends or may soon expire, by Detach, and by closing the client.
// After an outage, [Client.KeepLease] continues a lease that has survived.
func (l *Lease) Context() context.Context { return l.hold }

// Err returns why the context was canceled, or nil.
func (l *Lease) Err() error { return opError("lease", "", l.hold.cause()) }

// Detach stops renewing the lease. It then expires, unless another client keeps it.
func (l *Lease) Detach() {
	l.hold.end(ErrClosed)
	l.client.locked(l.hold.cleanup)
}

// Revoke ends the lease and deletes its nodes. Like [Lock.Unlock], it takes effect even if ctx has
// ended.
func (l *Lease) Revoke(ctx context.Context) error {
	c, request := l.client, revocation(l.ID())
	ctx = c.giveUp(ctx, func() {
		l.hold.end(ErrClosed)
		l.hold.cleanup()
		c.submit(request)
	})
	return opError("revoke lease", "", c.confirm(ctx, request, math.MaxInt64))
}

func revocation(lease uint64) *call {
	return &call{op: opRevoke, body: wire.Array(2).Uint(lease).Bool(false), isWrite: true, isCleanup: true}
}
