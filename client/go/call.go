package synod

import (
	"context"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

// The operations of the protocol.
const (
	opGet           = 1
	opStat          = 2
	opList          = 3
	opCheck         = 5
	opCreate        = 10
	opSet           = 11
	opPut           = 12
	opDelete        = 13
	opTxn           = 14
	opAcquire       = 16
	opRelease       = 17
	opAdd           = 18
	opSessionOpen   = 20
	opSessionAttach = 21
	opSessionClose  = 22
	opLeaseGrant    = 23
	opRevoke        = 24
	opLogin         = 25
	opMembers       = 31
	opAuthAdd       = 38
	opWatch         = 40
	opUnwatch       = 41
	opTake          = 50
	opClaim         = 51
	opAck           = 59
	opNack          = 60
)

const (
	maxInFlight    = 2048
	maxRequestHead = 32 // bytes before the body
)

var noArguments = wire.Array(0)

// A call is a request that is sent until it has a final response.
type call struct {
	op, a, b       uint64
	body           []byte
	isWrite        bool
	isLinearizable bool
	isCleanup      bool     // it outlasts a refused login and a full journal, as the session may
	conn           *conn    // if set, the call is dropped with this connection
	session        *session // if set, the write fails instead of moving to a later session
	barrier        barrier
	deadline       time.Time              // of the caller's context, if known
	onFinish       func(*response, error) // runs with mu held
	onLate         func(*response)        // likewise, if the write succeeds after it was given up
	level          uint64                 // a member that supports only lower feature levels must not get this write

	xid       uint64        // of the latest copy
	sent      time.Duration // when, since processStart
	copies    int
	floor     uint64 // Client.answered when it was sent
	refusal   error  // the latest that was not final
	refused   stopwatch
	backoff   backoff
	notBefore time.Duration
	write     writeState

	isFinished bool
	done       chan struct{}
	response   response
	err        error
}

type response struct {
	xid, revision uint64
	code          Code
	message       string
	result        wire.Fields
}

func decodeResponse(f *wire.Fields) response {
	r := response{xid: f.Uint(), code: Code(f.Uint()), revision: f.Uint()}
	f.Skip(1)
	if f.Peek() == wire.TypeStr && r.code != 0 {
		r.message = f.Str()
	} else {
		r.result = f.Array()
	}
	return r
}

func (r *response) err() error {
	if r.code == 0 {
		return nil
	}
	return &Error{Code: r.code, Message: r.message}
}

// finish reports the first outcome, and ignores later ones.
func (call *call) finish(r response, err error) {
	if call.isFinished {
		return
	}
	call.isFinished, call.response, call.err = true, r, err
	if call.onFinish != nil {
		call.onFinish(&call.response, err)
	}
	close(call.done)
}

func (call *call) fail(err error) { call.finish(response{}, err) }

func (call *call) isPending() bool { return !call.isFinished }

func (call *call) appendFrame(out []byte) []byte {
	head := make(wire.Buffer, 0, maxRequestHead).Array(5).Uint(call.xid).Uint(call.op).Uint(call.a).Uint(call.b)
	return wire.AppendFrame(out, wire.Request, head, call.body)
}

// do submits a call and waits for its response, which is never nil.
func (c *Client) do(ctx context.Context, call *call) (*response, error) {
	if err := ctx.Err(); err != nil {
		return &call.response, toError(err)
	}
	ctx, cancel := c.limit(ctx)
	defer cancel()
	call.deadline, _ = ctx.Deadline()
	c.locked(func() { c.submit(call) })
	return c.wait(ctx, call)
}

func (c *Client) wait(ctx context.Context, call *call) (*response, error) {
	select {
	case <-call.done:
	case <-ctx.Done():
		c.locked(func() { c.abandon(call, c.interruption(ctx.Err(), call.refusal)) })
	}
	return &call.response, call.err
}

func (c *Client) submit(call *call) *call {
	call.done = make(chan struct{})
	if call.isLinearizable {
		call.barrier = c.barrier()
	}
	switch {
	case c.isClosed && call.conn == nil:
		call.fail(ErrClosed)
	case c.refusal != nil && !call.isCleanup:
		call.fail(c.refusal)
	case len(call.body) > wire.MaxBody-maxRequestHead:
		call.fail(errorf(ErrTooLarge, "a request has at most 2 MiB"))
	case call.isWrite:
		c.profile.writes++
		c.submitWrite(call)
	case !call.barrier.isPassed() || call.notBefore != 0:
		c.delayed = append(c.delayed, call)
	default:
		c.profile.others++
		c.ready = append(c.ready, call)
	}
	return call
}

func (c *Client) abandon(call *call, cause error) {
	if call.isPending() && call.write.seq != 0 {
		call.session.abandon(call)
		cause = &Error{Code: ErrUnknownOutcome, Err: cause}
	}
	call.fail(cause)
}

func (c *Client) sendReady() {
	for len(c.ready) > 0 && len(c.conn.inFlight) < maxInFlight {
		if call := pop(&c.ready); c.isWanted(call) {
			call.floor = c.answered
			c.conn.sendCall(call)
		}
	}
}

func (c *Client) isWanted(call *call) bool {
	return call.isPending() && (call.conn == nil || call.conn == c.conn)
}

func (c *Client) onResponse(r response) {
	call := c.conn.inFlight[r.xid]
	if call == nil {
		return
	}
	delete(c.conn.inFlight, r.xid)
	c.conn.onAnswer(r.xid)
	c.route.noteRoundTrip(time.Since(processStart) - call.sent)
	if call.isLinearizable && r.revision != 0 && r.revision < call.floor {
		c.ready = append(c.ready, call)
		c.disconnect(errorf(ErrWrongCluster, "its revision went back"))
		c.forgetEnsemble(false)
		return
	}
	raise(&c.revision, r.revision)
	if call.conn == nil {
		raise(&c.answered, r.revision)
	}
	switch {
	case r.code.isRetry():
		c.retry(call, r.err())
	case call.isWrite:
		c.onWriteResponse(call, r)
	default:
		call.finish(r, r.err())
	}
}

func raise(highest *uint64, n uint64) {
	if n > *highest {
		*highest = n
	}
}

// retry sends a call again after a pause, and leaves a member that keeps refusing it.
func (c *Client) retry(call *call, refusal error) {
	call.refusal, call.notBefore = refusal, c.uptime()+call.backoff.next()
	if call.isWrite {
		c.rewind(call)
	} else {
		c.delayed = append(c.delayed, call)
	}
	c.wake.notify()
	if isAny(refusal, ErrBusy, errOutOfOrder) {
		return
	}
	call.refused.start()
	if timeout := c.route.scale(time.Second); call.refused.exceeds(timeout) && c.conn.age.exceeds(timeout) {
		c.leave(refusal)
	}
}

// resumeCalls readies the delayed calls that are due, and drops abandoned ones. It shortens pause to
// the time until the next retry.
func (c *Client) resumeCalls(now, pause time.Duration) time.Duration {
	isDue := func(call *call) bool {
		if call.notBefore > now {
			pause = clamp(call.notBefore-now, time.Millisecond, pause)
		}
		return call.notBefore <= now && call.barrier.isPassed()
	}
	delayed := filter(c.delayed, c.isWanted)
	c.ready = append(filter(delayed, isDue), filter(c.ready, c.isWanted)...)
	c.delayed = filter(delayed, func(call *call) bool { return !isDue(call) })
	if s := c.session; s != nil {
		s.waiting = filter(s.waiting, (*call).isPending)
		if s.pausedBy != nil && isDue(s.pausedBy) {
			s.pausedBy = nil
		}
	}
	return pause
}

// failCalls closes the connection and fails the calls.
func (c *Client) failCalls(err error) {
	c.disconnect(err)
	calls := filter(append(c.ready, c.delayed...), c.isWanted)
	c.ready, c.delayed = nil, nil
	if s := c.session; s != nil {
		calls = append(append(calls, s.waiting...), s.numbered...)
	}
	for _, call := range calls {
		if !call.isCleanup || c.isClosed {
			c.abandon(call, err)
		}
	}
}
