package synod

import (
	"context"
	"crypto/rand"
	"math"

	"example.org/synod.git/client/go/internal/wire"
)

// The window of unacknowledged writes. Keepalives queue behind its bytes.
const (
	windowWrites = 1000
	windowBytes  = 2 << 20
)

// filler is a write that always fails. It uses up the number of a write that was given up.
var filler = OpDelete("/nothing", Compare("", FieldCreated, Equal, math.MaxInt64))

// A session numbers its writes, and resends them in order until each has a final response.
type session struct {
	owner
	secret  []byte
	binding *conn // where SESSION_OPEN or SESSION_ATTACH was sent
	bound   *conn // where it succeeded
	public  *Session
	locks   lockWatch

	waiting      []*call // never sent
	numbered     []*call // from acknowledged + 1
	sent         int     // how many of those the current connection has
	bytes        int
	acknowledged uint64
	unknown      uint64 // the highest number that was reported as ErrUnknownOutcome
	unconfirmed  *call  // it follows the latest such write that was not given up
	pausedBy     *call  // a write that waits for its retry
}

type writeState struct {
	seq       uint64
	size      int
	isSettled bool  // the number has a final response
	rejection error // the final error of a copy that did not reach the log
}

// A barrier holds a read back until the earlier writes with unknown outcomes can no longer be applied.
type barrier struct {
	session *session
	seq     uint64
	last    *call
}

func (c *Client) barrier() barrier {
	if c.session == nil {
		return barrier{}
	}
	return barrier{c.session, c.session.unknown, c.session.unconfirmed}
}

func (b barrier) isPassed() bool {
	return b.session == nil || b.session.err != nil || b.session.acknowledged >= b.seq && (b.last == nil || b.last.isFinished)
}

// A Session owns a client's ephemeral nodes. The client opens one at its first write, and another
// at the first write after that one has ended.
type Session struct{ hold *hold }

// ID returns the session's ID, which is the Owner of its nodes.
func (s *Session) ID() uint64 { return s.hold.owner.id }

// Context is canceled when the session ends or may soon expire. Call [Client.Session] again then:
// if the ID is the same, the session and its nodes have survived.
func (s *Session) Context() context.Context { return s.hold }

// Session returns the current session, and opens one if there is none.
func (c *Client) Session(ctx context.Context) (*Session, error) {
	var public *Session
	err := c.withSession(ctx, func(s *session) {
		if s.public == nil || s.public.hold.Err() != nil {
			s.public = &Session{c.newHold(&s.owner, func() {})}
		}
		public = s.public
	})
	return public, opError("session", "", err)
}

// withSession waits for a session within its deadline, and calls use with mu held.
func (c *Client) withSession(ctx context.Context, use func(*session)) error {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	var s *session
	return c.await(ctx, &c.changed, func() (bool, error) {
		if s != nil && s.id == 0 && s.err != nil {
			return false, s.err
		}
		if s = c.needSession(); !s.isSafe(c.uptime()) {
			return false, c.refusal
		}
		use(s)
		return true, nil
	})
}

func (c *Client) needSession() *session {
	if c.session == nil {
		c.session = &session{secret: make([]byte, 16)}
		rand.Read(c.session.secret)
	}
	return c.session
}

func (c *Client) submitWrite(call *call) {
	if call.session != nil && call.session != c.session {
		call.fail(ErrSessionEnded)
		return
	}
	s := c.needSession()
	s.waiting = append(s.waiting, call)
}

func (c *Client) clientInfo() []byte { return wire.Array(2).Str(c.settings.Name).Str("") }

// bind opens or attaches the session on the current connection.
func (c *Client) bind(s *session) {
	request := &call{op: opSessionAttach, conn: c.conn, done: make(chan struct{})}
	request.body = wire.Array(2).Uint(s.id).Bin(s.secret)
	if s.id == 0 {
		request.op = opSessionOpen
		request.body = wire.Array(4).Uint(toMillis(c.settings.SessionTimeout)).Bin(s.secret).Nil().Bin(c.clientInfo())
		s.renewed = orDefault(s.renewed, c.uptime()) // the first copy may be the one that is executed
	}
	request.onFinish = func(r *response, err error) {
		if s == c.session {
			c.onBound(s, r, err)
		}
	}
	s.binding = c.conn
	c.conn.awaitRenewal()
	c.conn.sendCall(request)
}

func (c *Client) onBound(s *session, r *response, err error) {
	id, timeout, lastApplied := r.result.Uint(), fromMillis(r.result.Uint()), r.result.Uint()
	c.conn.unrenewed.stop()
	switch {
	case err != nil && len(s.numbered) > 0 && !isSessionError(err):
		c.disconnect(err) // the session lives on, and could still apply those writes
	case err != nil:
		c.endSession(err)
	case id == 0 || timeout <= 0:
		c.disconnect(errorf(ErrBadMessage, "a session has no ID or timeout"))
	case lastApplied > s.acknowledged+uint64(len(s.numbered)):
		c.endSession(ErrSessionMoved)
	default:
		if s.id == 0 {
			s.id, s.asked, s.askedOn = id, s.renewed, c.conn // opening counts as a renewal
			s.extend(s.renewed, timeout)
		}
		s.bound, s.sent, s.pausedBy = c.conn, 0, nil
		if s.locks.stream != nil {
			s.locks.stream.request()
		}
		c.renew(c.uptime())
		c.changed.notify()
	}
}

func isSessionError(err error) bool {
	return isAny(err, ErrSessionEnded, ErrSessionMoved, errWrongSecret)
}

func (c *Client) sendWrites() {
	s := c.session
	if s == nil {
		return
	}
	if s.binding != c.conn {
		c.bind(s)
	}
	for s.bound == c.conn && s.pausedBy == nil && (s.sent < len(s.numbered) || s.numberNext()) {
		call := s.numbered[s.sent]
		s.sent++
		if call.level > c.conn.level { // that member would ignore an argument
			call.write.rejection = errorf(ErrUnsupported, "it needs feature level %d: upgrade the ensemble", call.level)
			call.op, call.body = filler.number, filler.body
		}
		if !call.write.isSettled {
			call.a, call.b = call.write.seq, s.acknowledged
			c.conn.sendCall(call)
		}
	}
}

// numberNext moves a waiting write into the window, if it can.
func (s *session) numberNext() bool {
	for len(s.waiting) > 0 && len(s.numbered) < windowWrites && s.bytes < windowBytes {
		if call := pop(&s.waiting); call.isPending() {
			s.numbered = append(s.numbered, call)
			s.bytes += len(call.body)
			call.session = s
			call.write = writeState{seq: s.acknowledged + uint64(len(s.numbered)), size: len(call.body)}
			return true
		}
	}
	return false
}

func (s *session) abandon(call *call) {
	raise(&s.unknown, call.write.seq)
	call.op, call.body = filler.number, filler.body
}

// rewind arranges to resend a refused write and those after it, whose copies are out of order.
func (c *Client) rewind(call *call) {
	s := call.session
	s.sent, s.pausedBy = int(call.write.seq-s.acknowledged-1), call
	c.conn.forget(s.numbered[s.sent:])
}

func (c *Client) onWriteResponse(call *call, r response) {
	err := r.err()
	switch {
	case err == nil:
	case isSessionError(err):
		if call.copies == 1 {
			call.fail(err)
		}
		c.endSession(err)
		return
	case r.revision == 0 && r.code == ErrNoSpace && call.isCleanup:
		c.retry(call, err) // a full journal would refuse the filler too
		return
	case r.revision == 0:
		// The number is still unused, unless an earlier copy was executed. The filler then gets
		// that copy's response, and only the original write can have succeeded.
		if call.write.rejection == nil {
			call.write.rejection = err
		}
		if call.copies == 1 {
			call.fail(call.write.rejection)
		}
		call.op, call.body = filler.number, filler.body
		c.retry(call, err)
		return
	case call.write.rejection != nil:
		r, err = response{}, call.write.rejection
	}
	s := call.session
	call.write.isSettled = true
	for len(s.numbered) > 0 && s.numbered[0].write.isSettled {
		s.bytes -= pop(&s.numbered).write.size
		s.acknowledged++
		if s.sent > 0 {
			s.sent--
		}
		if s.acknowledged == s.unknown {
			c.wake.notify()
		}
	}
	if err == nil && call.isFinished && call.onLate != nil {
		call.onLate(&r)
	}
	call.finish(r, err)
}

// endSession gives the session up. Writes that were never sent move to a new one.
func (c *Client) endSession(reason error) {
	s := c.session
	c.session = nil
	if s.id != 0 && !isAny(reason, ErrSessionEnded) {
		reason = &Error{Code: ErrSessionEnded, Err: reason}
	}
	c.endOwner(&s.owner, reason)
	if s.locks.stream != nil {
		s.locks.stream.end(reason)
	}
	if s.id != 0 {
		c.announce(SessionEnded, reason)
	}
	if c.conn != nil {
		c.conn.forget(s.numbered)
	}
	for _, call := range s.numbered {
		c.abandon(call, reason)
	}
	for _, call := range filter(s.waiting, (*call).isPending) {
		if s.id == 0 || c.isClosed {
			call.fail(reason)
		} else {
			c.submitWrite(call)
		}
	}
	s.numbered, s.waiting = nil, nil
	// A session that this client may no longer attach keeps its records until it expires.
	for _, r := range c.registered {
		r.wake.notify()
	}
}

// haveSameLineage reports whether two ensembles descend from the same one: a restore keeps the last
// 8 bytes of the ID. Only such ensembles agree on what the ID of a lease means.
func haveSameLineage(cluster, other string) bool {
	return len(cluster) == 16 && len(other) == 16 && cluster[8:] == other[8:]
}

// forgetEnsemble drops what the client knew about an ensemble that has been replaced or restored.
func (c *Client) forgetEnsemble(keepsLeases bool) {
	reason := errorf(ErrWrongCluster, "the ensemble was recreated or restored")
	c.revision, c.answered = 0, 0
	c.ensemble++
	if c.session != nil && c.session.id != 0 {
		c.endSession(reason)
	}
	for lease := range c.leases {
		if keepsLeases { // the next renewal shows whether the backup had it
			lease.deadline.Store(0)
			c.endHolds(lease, &Error{Code: ErrNotRenewed, Err: reason})
		} else {
			c.endOwner(lease, &Error{Code: ErrNoLease, Err: reason})
		}
	}
	for s := range c.streams {
		s.reset()
	}
}
