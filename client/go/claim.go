package synod

import (
	"context"
	"math"
	"slices"
)

var errClaimEnded = errorf(ErrFenced, "the claim has ended")

// A Claim is one delivery of an item of a [Queue]. Other consumers skip the item until the claim ends:
// with Ack, with Release, or with the client's session.
type Claim struct {
	Path       string // as Put returned it, and the same for every delivery
	Data       []byte
	Deliveries int // how often the item has been claimed, including this time

	client  *Client
	guard   Guard
	session *session
	hold    *hold
	isEnded bool // by Ack or Release
}

// Guard returns the condition that this claim still lasts. Its token is higher for each delivery.
func (c *Claim) Guard() Guard { return c.guard }

// Context is canceled by Ack and Release, and when the session ends or may soon expire: so before the
// ensemble can deliver the item again, unless an operator intervenes. The claim may have survived, so
// end it in any case.
func (c *Claim) Context() context.Context { return c.hold }

// Bind returns a context that ends with ctx or with the claim's Context, like [Lock.Bind].
func (c *Claim) Bind(ctx context.Context) (bound context.Context, cancel context.CancelFunc) {
	return c.hold.bind(ctx)
}

// Err returns nil until Context is canceled, and then the reason.
func (c *Claim) Err() error { return opError("claim", c.Path, c.hold.cause()) }

// Ack deletes the item, and executes ops in the same transaction. So they take effect once, however
// often the item is delivered. It fails with [ErrFenced] if the claim has ended. If an operation fails,
// the error is a [*TxnError], and the item is released.
//
// It takes effect even if ctx has ended. If it stops waiting for the confirmation, it returns
// [ErrUnknownOutcome], and the client keeps trying.
func (c *Claim) Ack(ctx context.Context, ops ...Op) ([]Result, error) {
	ack := Op{name: "ack", path: c.Path, number: opAck, body: recipeBody(c.guard.Path, 1).Uint(c.guard.Token)}
	if len(ops) == 0 {
		_, err := c.acknowledge(ctx, ack.call(c.session))
		return nil, ack.wrap(err)
	}
	txn := Txn{If: []Condition{c.guard}, Then: append(slices.Clip(ops), ack)}
	body, err := txn.encode()
	if err != nil {
		_ = c.Release(ctx)
		return nil, err
	}
	r, err := c.acknowledge(ctx, &call{op: opTxn, body: body, isWrite: true, session: c.session})
	result, blamed := txn.decode(r, err)
	if failed, isOfOp := blamed.(*TxnError); isOfOp && failed.Index < len(ops) {
		return nil, failed
	}
	if blamed != nil {
		return nil, ack.wrap(firstError(err, blamed))
	}
	return result.Results[:len(ops)], nil
}

// acknowledge executes request. Unless that is known to have succeeded, a NACK follows it.
func (c *Claim) acknowledge(ctx context.Context, request *call) (r *response, err error) {
	client := c.client
	r, request.isCleanup = &response{}, true
	ctx, err = c.end(ctx, func() { client.submit(request) })
	if err != nil {
		return r, err
	}
	interruption := client.confirm(ctx, request, math.MaxInt64)
	client.locked(func() {
		if request.isPending() {
			c.session.unconfirmed = client.nack(c.guard, c.session, false)
			err = &Error{Code: ErrUnknownOutcome, Err: interruption}
		} else if r, err = &request.response, fenced(request.err); err != nil {
			client.nack(c.guard, c.session, false)
		}
	})
	return r, err
}

// Release returns the item to the queue, even if ctx has ended. An item that returns more than once is
// delivered after a growing pause. Like [Lock.Unlock], it goes on in the background after a timeout.
// It returns [ErrFenced] if the claim has ended, so it can be deferred before a call of Ack.
func (c *Claim) Release(ctx context.Context) error {
	var request *call
	ctx, err := c.end(ctx, func() { request = c.client.nack(c.guard, c.session, false) })
	if err == nil {
		err = fenced(c.client.confirm(ctx, request, c.session.remaining(c.client.uptime())))
	}
	return opError("release", c.Path, err)
}

// end cancels the claim's context and calls submit with mu held, unless Ack or Release has done that.
// It returns the context in which to wait for the confirmation.
func (c *Claim) end(ctx context.Context, submit func()) (_ context.Context, err error) {
	ctx = c.client.giveUp(ctx, func() {
		if c.isEnded {
			err = errClaimEnded
			return
		}
		c.isEnded = true
		c.hold.end(errClaimEnded)
		c.client.dropHold(c.hold)
		submit()
	})
	return ctx, err
}

// nack ends a claim of the session s. An item that the program has not seen returns without a pause.
func (c *Client) nack(claim Guard, s *session, isUnseen bool) *call {
	body := recipeBody(claim.Path, 2).Uint(claim.Token).Bool(isUnseen)
	return c.submit(&call{op: opNack, body: body, isWrite: true, isCleanup: true, session: s})
}

// fenced reports the end of a claim's session as the end of the claim.
func fenced(err error) error {
	if err != nil && toError(err).Code == ErrSessionEnded {
		return &Error{Code: ErrFenced, Err: err}
	}
	return err
}
