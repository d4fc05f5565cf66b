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
	electionDelay      = 400 * time.Millisecond  // followers replace a silent leader in about this time
	leaderlessOutage   = 1500 * time.Millisecond // a shorter time without a leader is only an election
	uploadSize         = 16 << 10                // a PING can be slow behind a larger request
)

var (
	errSilent    = errors.New("the member does not respond")
	errUnrenewed = errors.New("the member does not renew the session or a lease")
)

// An inputMeter notes when bytes arrive. It is below TLS, which hides them until a record is complete.
type inputMeter struct {
	net.Conn
	isPartial atomic.Bool  // the latest bytes have not completed a frame or an event
	arrived   atomic.Int64 // when they came, as a duration since processStart
	excused   atomic.Int64 // the time spent within frames and events since the last poll
}

func (m *inputMeter) Read(buffer []byte) (n int, err error) {
	if n, err = m.Conn.Read(buffer); n > 0 {
		now := int64(time.Since(processStart))
		if previous := m.arrived.Swap(now); m.isPartial.Swap(true) {
			m.excused.Add(now - previous)
		}
	}
	return n, err
}

// waited returns for how long an answer has been due, or 0.
func (conn *conn) waited() time.Duration {
	return max(conn.unanswered.elapsed(), conn.unrenewed.elapsed(), conn.unponged.elapsed())
}

// silence returns for how much of that time nothing at all has arrived.
func (conn *conn) silence() time.Duration {
	return min(conn.waited(), time.Since(processStart)-time.Duration(conn.meter.arrived.Load()))
}

func (conn *conn) isSilent(d time.Duration) bool { return conn.silence() > d }

// isLeaderless reports whether the member has had no leader for longer than an election takes.
func (conn *conn) isLeaderless() bool { return conn.away >= leaderlessOutage }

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
	if xid >= conn.uploadXID {
		conn.uploadXID = 0
	}
	if xid <= conn.aheadXID {
		conn.unrenewed.restart()
	}
}

// checkConnection looks for another member if this one is silent, late or without a leader.
// It returns pause, or the shorter time after which a silence needs its next step.
func (c *Client) checkConnection(now, pause time.Duration) time.Duration {
	conn := c.conn
	usual, delay := c.dialDelays(now)
	if len(conn.inFlight) == 0 {
		conn.unanswered.stop()
	}
	excused := time.Duration(conn.meter.excused.Swap(0))
	conn.unanswered.discount(excused)
	conn.unrenewed.discount(excused)
	late := usual * 8 / 3
	switch {
	case conn.stall != nil:
		c.checkStall()
	case conn.unponged.exceeds(usual/4) && conn.isSilent(2*usual), conn.unanswered.exceeds(late):
		c.stall(errSilent)
	case conn.unrenewed.exceeds(c.renewalTimeout(now, late)):
		c.stall(errUnrenewed)
	case conn.away >= awayLimit && conn.age.exceeds(c.route.scale(awayLimit)):
		c.leave(errNoLeader)
	case conn.unponged.exceeds(delay/4) && conn.isSilent(delay):
		c.beginSearch(errSilent)
	default:
		conn.endSearch()
		c.route.speedUp()
		if conn.isPingDue(now, delay) {
			c.ping(false)
		}
		if silence := conn.silence(); silence > 0 && silence < delay {
			return min(pause, delay/2-silence%(delay/2)+time.Millisecond)
		}
	}
	return pause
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

// dialDelays returns how long the member may be silent before others are dialed: in general, and at present.
// A request waits no longer than it would for an election. A new connection has the full time, because its member
// may be accepting thousands of them. So has a transfer, which another member would have to begin again.
func (c *Client) dialDelays(now time.Duration) (usual, present time.Duration) {
	conn, remaining := c.conn, c.timeToDeadline(now)
	usual = clamp(c.settings.SessionTimeout, 4*time.Second, 12*time.Second) / 8
	present = usual
	if len(conn.inFlight) > 0 && conn.age.exceeds(usual) && conn.uploadXID == 0 && !conn.meter.isPartial.Load() {
		present = min(usual, electionDelay+2*c.route.roundTrip)
	}
	growth := lateFactor * float64(c.late) / float64(usual)
	return c.adapt(usual, growth, remaining), c.adapt(present, growth, remaining)
}

// adapt prolongs a delay in a process whose timers are late, because that also reads responses late. The result is
// at most a quarter of the time to a deadline, of which the elapsed time is the fourth part.
func (c *Client) adapt(delay time.Duration, growth float64, remaining time.Duration) time.Duration {
	least := c.route.scale(delay)
	return clamp(remaining/3, least, min(least+time.Duration(growth*float64(delay)), 8*delay))
}

// timeToDeadline returns the time until the session, a lease or a call expires.
func (c *Client) timeToDeadline(now time.Duration) time.Duration {
	nearest := time.Hour
	consider := func(remaining time.Duration) {
		if remaining > 0 {
			nearest = min(nearest, remaining)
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
	return nearest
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
