package synod

import (
	"context"
	"sync/atomic"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

const (
	maxLeasesPerKeepalive = 1024
	maxRenewals           = 1024 // unanswered ones that a connection remembers
)

// An owner is a session or a lease that the client renews. Its times are those of Client.uptime.
type owner struct {
	id       uint64
	timeout  time.Duration
	renewed  time.Duration // when the latest confirmed renewal was sent
	asked    time.Duration // when the latest renewal was sent
	askedOn  *conn
	deadline atomic.Int64 // until when the client may rely on it; read without mu
	err      error        // why it has ended
	onEnd    func()       // may be nil

	dependents map[any]func(reason error) // how to end each hold and lock that relies on it
}

func (o *owner) addDependent(key any, end func(error)) {
	if o.dependents == nil {
		o.dependents = map[any]func(error){}
	}
	o.dependents[key] = end
}

// becomeHolder ends the long pauses of the timers, which would report a suspension late.
func (c *Client) becomeHolder() {
	if !c.isHolder {
		c.isHolder = true
		c.wake.notify()
	}
}

func (c *Client) addLease(o *owner) {
	c.leases[o], c.leasesByID[o.id] = true, append(c.leasesByID[o.id], o)
	c.becomeHolder()
}

func (c *Client) dropLease(o *owner) {
	delete(c.leases, o)
	others := filter(c.leasesByID[o.id], func(other *owner) bool { return other != o })
	if c.leasesByID[o.id] = others; others == nil {
		delete(c.leasesByID, o.id)
	}
}

// endLease ends all values that KeepLease has returned for one lease.
func (c *Client) endLease(id uint64, reason error) {
	for _, o := range c.leasesByID[id] {
		c.endOwner(o, reason)
	}
}

// margin allows for clock drift and for stopping work.
func (o *owner) margin() time.Duration {
	return clamp(o.timeout/10, 100*time.Millisecond, 5*time.Second)
}

func (o *owner) remaining(now time.Duration) time.Duration {
	return time.Duration(o.deadline.Load()) - now
}

func (o *owner) isSafe(now time.Duration) bool { return o.err == nil && o.remaining(now) > 0 }

func (o *owner) extend(sent, timeout time.Duration) {
	o.renewed, o.timeout = sent, timeout
	if deadline := int64(sent + timeout - o.margin()); deadline > o.deadline.Load() {
		o.deadline.Store(deadline)
	}
}

// claimRenewal reports whether a renewal is due, and counts it as sent.
func (o *owner) claimRenewal(conn *conn, now time.Duration) bool {
	repeat := orDefault(o.timeout, time.Second) / 3
	if o.askedOn == conn && (now < o.renewed+o.timeout/3 || now < o.asked+repeat) {
		return false
	}
	o.asked, o.askedOn = now, conn
	return true
}

// A renewal is a KEEPALIVE that has no answer yet.
type renewal struct {
	sent    time.Duration
	session *session // nil unless it was bound by then
	leases  []*owner
}

func (c *Client) renew(now time.Duration) {
	next := renewal{sent: now}
	if c.session != nil && c.session.bound == c.conn {
		next.session = c.session
	}
	for lease := range c.leases {
		if lease.claimRenewal(c.conn, now) {
			next.leases = append(next.leases, lease)
		}
		if len(next.leases) == maxLeasesPerKeepalive {
			c.conn.sendRenewal(next)
			next.leases = nil
		}
	}
	if next.session != nil && next.session.claimRenewal(c.conn, now) || next.leases != nil {
		c.conn.sendRenewal(next)
	}
}

func (conn *conn) sendRenewal(r renewal) {
	conn.lastRenewal++
	conn.renewals[conn.lastRenewal] = r
	delete(conn.renewals, conn.lastRenewal-maxRenewals)
	body := wire.Array(2).Uint(conn.lastRenewal).Array(len(r.leases))
	for _, lease := range r.leases {
		body = body.Uint(lease.id)
	}
	conn.probed = r.sent
	conn.awaitRenewal()
	conn.send(wire.Keepalive, body)
}

func (c *Client) onAlive(f *wire.Fields) {
	number, code, timeout, ttls := f.Uint(), Code(f.Uint()), fromMillis(f.Uint()), f.Array()
	r, isKnown := c.conn.renewals[number]
	if !isKnown || f.Err() != nil {
		return
	}
	delete(c.conn.renewals, number)
	c.conn.unrenewed.stop()
	switch {
	case r.session == nil || r.session != c.session:
	case code == ErrSessionEnded && len(r.session.numbered) > 0:
		// The expiry may only have been proposed, so the responses to those writes must decide.
		r.session.deadline.Store(0)
		c.wake.notify()
	case code == ErrSessionEnded:
		c.endSession(code)
	case code == 0 && timeout > 0:
		r.session.extend(r.sent, timeout)
	}
	for i := 0; i < len(r.leases) && ttls.Peek() == wire.TypeUint; i++ {
		if ttl := fromMillis(ttls.Uint()); ttl > 0 {
			r.leases[i].extend(r.sent, ttl)
		} else {
			c.endOwner(r.leases[i], errorf(ErrNoLease, "it has ended, or this user may not renew it"))
		}
	}
	c.changed.notify()
}

func (c *Client) onEnded(f *wire.Fields) {
	for f.More() {
		id := f.Uint()
		// ENDED can overtake the responses to the last writes, which Close waits for.
		if s := c.session; s != nil && s.id != 0 && s.id == id && !c.isClosed {
			c.endSession(ErrSessionEnded)
		}
		c.endLease(id, ErrNoLease)
	}
}

func (c *Client) endOwner(o *owner, reason error) {
	if o.err != nil {
		return
	}
	o.err = reason
	c.dropLease(o)
	c.endHolds(o, reason)
	if o.onEnd != nil {
		o.onEnd()
	}
}

// endHolds ends the contexts and locks that rely on o.
func (c *Client) endHolds(o *owner, reason error) {
	for _, end := range o.dependents {
		end(reason)
	}
	c.changed.notify()
}

// A hold is a context that ends at its owner's deadline at the latest. Err and Done read the clock
// themselves, so they are right even if a paused process runs them before its timers.
type hold struct {
	context.Context
	cancel context.CancelFunc
	owner  *owner
	uptime func() time.Duration
	reason atomic.Pointer[error]

	onEnd     func(reason error) // may be nil; runs with or without mu
	delay     time.Duration      // of a lock
	cleanup   func()             // runs with mu held, after the user has had the time to stop
	cleanupAt time.Duration
}

func (c *Client) newHold(o *owner, cleanup func()) *hold {
	h := &hold{owner: o, uptime: c.uptime, cleanup: cleanup}
	h.Context, h.cancel = context.WithCancel(context.Background())
	c.holds[h] = true
	c.becomeHolder()
	o.addDependent(h, h.end)
	if o.remaining(c.uptime()) < o.timeout/3 {
		c.wake.notify()
	}
	return h
}

func (c *Client) dropHold(h *hold) {
	delete(c.holds, h)
	delete(h.owner.dependents, h)
}

func (h *hold) end(reason error) {
	if h.reason.CompareAndSwap(nil, &reason) && h.onEnd != nil {
		h.onEnd(reason)
	}
	h.cancel()
}

// grace is the time between telling a holder that is cut off to stop, and the earliest start of a successor.
func (h *hold) grace() time.Duration { return h.owner.margin() + h.delay }

func (h *hold) check(now time.Duration) error {
	if h.owner.remaining(now) <= 0 && h.Context.Err() == nil {
		h.end(ErrNotRenewed)
	}
	return h.Context.Err()
}

func (h *hold) Err() error { return h.check(h.uptime()) }

func (h *hold) Done() <-chan struct{} {
	_ = h.Err()
	return h.Context.Done()
}

func (h *hold) cause() error {
	if h.Err() == nil {
		return nil
	}
	return *h.reason.Load()
}

// expireHolds shortens pause to the time until the next deadline.
func (c *Client) expireHolds(now, pause time.Duration) time.Duration {
	for h := range c.holds {
		if h.check(now) == nil {
			pause = clamp(h.owner.remaining(now), 0, pause)
			continue
		}
		h.cleanupAt = orDefault(h.cleanupAt, now+h.grace())
		if now >= h.cleanupAt && !c.isClosing() { // Close decides what is released
			c.dropHold(h)
			h.cleanup()
		}
	}
	return pause
}
