package synod

// This file decides when to leave a member, by the rules of "Failover" in docs/internals/protocol.md.

import (
	"errors"
	"net"
	"sync/atomic"
	"time"
)

const (
	leaderlessInterval = 2 * time.Second         // between PINGs while the member has no leader
	probeInterval      = 3500 * time.Millisecond // longer than the time between renewals of a default session
)

var (
	errSilent    = errors.New("the member does not respond")
	errUnrenewed = errors.New("the member does not renew the session or a lease")
)

// An inputMeter notes when bytes arrive. It is below TLS, which hides them until a record is complete.
type inputMeter struct {
	net.Conn
	isPartial bool         // the latest bytes have not completed a frame or an event; only the reader uses it
	arrived   atomic.Int64 // when they came, as a duration since processStart
	excused   atomic.Int64 // the time spent within frames and events since the last poll
}

func (m *inputMeter) Read(buffer []byte) (n int, err error) {
	if n, err = m.Conn.Read(buffer); n > 0 {
		now := int64(time.Since(processStart))
		if previous := m.arrived.Swap(now); m.isPartial {
			m.excused.Add(now - previous)
		}
		m.isPartial = true
	}
	return n, err
}

// isWaiting reports whether an answer has been due for longer than d.
func (conn *conn) isWaiting(d time.Duration) bool {
	return conn.unanswered.exceeds(d) || conn.unrenewed.exceeds(d) || conn.unponged.exceeds(d)
}

// isSilent reports whether nothing at all has arrived for that long.
func (conn *conn) isSilent(d time.Duration) bool {
	return conn.isWaiting(d) && time.Since(processStart)-time.Duration(conn.meter.arrived.Load()) > d
}

// awaitRenewal starts the wait for the answer to a KEEPALIVE, or to the request that binds the session.
func (conn *conn) awaitRenewal() {
	if conn.unrenewed.since.IsZero() {
		conn.unrenewed.start()
		conn.aheadXID = conn.lastXID
	}
}

// onAnswer restarts the waits that the response to a request, or its upload, may have prolonged.
func (conn *conn) onAnswer(xid uint64) {
	if conn.unanswered.stop(); len(conn.inFlight) > 0 {
		conn.unanswered.start()
	}
	if xid <= conn.aheadXID {
		conn.unrenewed.restart()
	}
}

// checkConnection looks for another member if this one is silent, late or without a leader.
func (c *Client) checkConnection(now time.Duration) {
	conn, delay := c.conn, c.dialDelay(now)
	if len(conn.inFlight) == 0 {
		conn.unanswered.stop()
	}
	excused := time.Duration(conn.meter.excused.Swap(0))
	conn.unanswered.discount(excused)
	conn.unrenewed.discount(excused)
	hasIgnoredPing, late := conn.unponged.exceeds(delay/4), delay*8/3
	switch {
	case conn.stall != nil:
		c.checkStall()
	case hasIgnoredPing && conn.isSilent(2*delay), conn.unanswered.exceeds(late):
		c.stall(errSilent)
	case conn.unrenewed.exceeds(c.renewalTimeout(now, late)):
		c.stall(errUnrenewed)
	case conn.away >= awayLimit && conn.age.exceeds(c.route.scale(awayLimit)):
		c.leave(errNoLeader)
	case hasIgnoredPing && conn.isSilent(delay):
		c.beginSearch(errSilent)
	default:
		conn.endSearch()
		c.route.speedUp()
		if conn.isPingDue(now, delay) {
			c.ping(false)
		}
	}
}

// isPingDue lets a KEEPALIVE replace the PING if the member has a leader, and will report its loss unasked.
func (conn *conn) isPingDue(now, delay time.Duration) bool {
	return conn.lastPong >= conn.lastPing && conn.isSilent(delay/2) ||
		conn.away > 0 && now-conn.pinged >= leaderlessInterval || now-conn.probed >= probeInterval
}

// beginSearch dials other members. That alone is no outage: the connection stays in use.
func (c *Client) beginSearch(reason error) {
	if conn := c.conn; conn.search == nil {
		conn.search = reason
		conn.searched = time.Now()
		conn.interrupt()
		c.route.onDisconnect(conn.address, reason)
	}
}

func (conn *conn) endSearch() {
	if conn.search != nil {
		conn.search = nil
		conn.interrupt()
	}
}

// needsSuccessor reports whether the search is still right. Input may have arrived since the last poll.
func (conn *conn) needsSuccessor() bool {
	return conn.stall != nil || conn.err != nil || conn.search != nil && conn.isSilent(time.Since(conn.searched))
}

// leave disconnects from a slow member. The next gets more time, in case all are overloaded.
func (c *Client) leave(reason error) {
	c.route.slowDown()
	c.disconnect(reason)
}

// stall reports an outage. The member may only be busy, so it can still win the search.
func (c *Client) stall(reason error) {
	c.beginSearch(reason)
	c.conn.stall = reason
	c.conn.stalled.start()
	c.ping(false)
	c.conn.stallPing = c.conn.lastPing
	c.announce(Disconnected, reason)
	c.route.slowDown()
}

// checkStall ends the search once the member has responded to everything that was overdue, and to the PING of the
// stall. Events do not count: after an outage they can arrive long before TCP resends the client's own packets.
func (c *Client) checkStall() {
	switch conn := c.conn; {
	case conn.lastPong >= conn.stallPing && !conn.unanswered.precedes(conn.stalled) && !conn.unrenewed.precedes(conn.stalled):
		conn.stall = nil
		conn.stalled.stop()
		conn.endSearch()
		c.announce(Connected, nil)
		c.confirmCopies()
	case conn.stalled.exceeds(handshakeTimeout):
		c.disconnect(conn.stall)
	}
}

// dialDelay returns how long the member may be silent before others are dialed. A process whose timers are
// late also reads responses late, so it waits longer, but for at most a quarter of the time to any deadline.
func (c *Client) dialDelay(now time.Duration) time.Duration {
	usual := clamp(c.settings.SessionTimeout, 4*time.Second, 12*time.Second) / 8
	least := c.route.scale(usual)
	timeout := clamp(least+lateFactor*c.late, least, 8*usual)
	consider := func(remaining time.Duration) {
		if remaining > 0 {
			timeout = clamp(remaining/3, least, timeout) // the elapsed time is the fourth part
		}
	}
	consider(c.ownerExpiry(now) - now)
	wall := time.Now()
	for _, call := range c.conn.inFlight {
		consider(call.deadline.Sub(wall))
	}
	if c.session != nil {
		for _, call := range c.session.waiting {
			consider(call.deadline.Sub(wall))
		}
	}
	return timeout
}

// renewalTimeout shortens timeout, so that another member can be tried before any deadline.
func (c *Client) renewalTimeout(now, timeout time.Duration) time.Duration {
	consider := func(o *owner) {
		if o.isSafe(now) {
			timeout = clamp(o.timeout/3, 0, timeout)
		}
	}
	if c.session != nil {
		consider(&c.session.owner)
	}
	for lease := range c.leases {
		consider(lease)
	}
	return timeout
}
