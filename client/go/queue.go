package synod

import "context"

const (
	queueLevel = 9 // the feature level that can acknowledge a claim
	retryNow   = 2 // the member has stopped its search for a free item early
)

var errNoItem = errorf(ErrNotFound, "the queue has no free item")

// A Queue is a first-in, first-out queue of work. [Queue.Claim] delivers each item at least once, and
// [Queue.Take] at most once.
type Queue struct {
	client *Client
	path   string
}

// Queue returns the queue at path, which its first Put creates. It sends no request.
func (c *Client) Queue(path string) *Queue { return &Queue{c, path} }

// Put appends an item if the conditions hold, and returns its path.
func (q *Queue) Put(ctx context.Context, data []byte, conditions ...Condition) (string, error) {
	result, err := q.client.write(ctx, nil, q.OpPut(data, conditions...))
	return result.Path, err
}

// OpPut is [Queue.Put] in a transaction, or in [Claim.Ack].
func (q *Queue) OpPut(data []byte, conditions ...Condition) Op {
	path := q.path + "/item-"
	if q.path == "/" || q.path == "" { // the latter must stay invalid
		path = q.path + "item-"
	}
	return OpCreate(path, data, Sequential(), WithParents(), writeOption(func(o *writeOptions) { o.conditions = conditions }))
}

// Claim waits until it has claimed the first free item or ctx ends, also through outages and lost
// sessions. After an error nothing stays claimed. A call that waits uses a watch, and fails with
// [ErrLimit] at the limit of watches.
func (q *Queue) Claim(ctx context.Context) (*Claim, error) { return q.claim(ctx, true) }

// TryClaim is like Claim, but fails with [ErrNotFound] instead of waiting for an item.
func (q *Queue) TryClaim(ctx context.Context) (*Claim, error) {
	ctx, cancel := q.client.limit(ctx)
	defer cancel()
	return q.claim(ctx, false)
}

// Take waits like Claim, but deletes the item, so it is lost if the program fails before it has
// handled it. After [ErrUnknownOutcome], the client puts back an item that it has deleted, unless the
// session has ended or the item had an ACL or a lifetime.
func (q *Queue) Take(ctx context.Context) (Node, error) { return q.take(ctx, true) }

// TryTake is like Take, but fails with [ErrNotFound] instead of waiting for an item.
func (q *Queue) TryTake(ctx context.Context) (Node, error) {
	ctx, cancel := q.client.limit(ctx)
	defer cancel()
	return q.take(ctx, false)
}

// A delivery is the result of TAKE or CLAIM. Its path is empty if there was no free item.
type delivery struct {
	Node
	deliveries, retry uint64
}

func decodeDelivery(r *response) delivery {
	path, node := r.result.Str(), r.result.Array()
	return delivery{decodeNode(path, r.revision, &node), r.result.Uint(), r.result.Uint()}
}

func (q *Queue) take(ctx context.Context, waits bool) (Node, error) {
	c := q.client
	item, err := q.receive(ctx, waits, func() (delivery, error) {
		r, err := c.do(ctx, &call{op: opTake, body: recipeBody(q.path, 0), isWrite: true, onLate: c.putBack})
		if err != nil {
			return delivery{}, err
		}
		return decodeDelivery(r), unreadable(&r.result)
	})
	return item.Node, opError("take", q.path, err)
}

// putBack restores an item that was taken for a caller that has given up. A copy would lose an ACL or a lifetime.
func (c *Client) putBack(r *response) {
	item := decodeDelivery(r)
	if item.Path == "" || item.Kind != KindPersistent || item.hasACL {
		return
	}
	request := OpCreate(item.Path, item.Data).call(nil)
	request.isCleanup, request.onFinish = true, func(_ *response, err error) {
		if err != nil {
			c.warnf("%v", opError("put back", item.Path, err))
		}
	}
	c.submit(request)
}

func (q *Queue) claim(ctx context.Context, waits bool) (*Claim, error) {
	var claim *Claim
	_, err := q.receive(ctx, waits, func() (item delivery, err error) {
		item, claim, err = q.requestClaim(ctx)
		return item, err
	})
	return claim, opError("claim", q.path, err)
}

// requestClaim sends one CLAIM. It returns no claim if there is no free item, or after an error.
func (q *Queue) requestClaim(ctx context.Context) (item delivery, claim *Claim, err error) {
	c := q.client
	request := &call{op: opClaim, body: recipeBody(q.path, 1).Uint(queueLevel), isWrite: true, level: queueLevel}
	request.onLate = func(r *response) {
		if item := decodeDelivery(r); item.Path != "" {
			c.nack(Guard{item.Path, item.Revision}, request.session, true)
		}
	}
	r, err := c.do(ctx, request)
	if err != nil {
		if e := toError(err); e.Code == ErrUnknownOutcome { // such a claim is released, or has ended with its session
			err = e.Err
		}
		return item, nil, err
	}
	if item = decodeDelivery(r); item.Path == "" {
		return item, nil, r.result.Err()
	}
	// A claim that arrives after the session's deadline counts only after the next renewal.
	guard, s := Guard{item.Path, item.Revision}, request.session
	err = c.await(ctx, &c.changed, func() (bool, error) {
		if s.isSafe(c.uptime()) && r.result.Err() == nil {
			claim = &Claim{Path: item.Path, Data: item.Data, Deliveries: int(item.deliveries),
				client: c, guard: guard, session: s, hold: c.newHold(&s.owner, func() {})}
		}
		return claim != nil, firstError(s.err, r.result.Err())
	})
	if err != nil {
		c.locked(func() { c.nack(guard, s, true) })
	}
	return item, claim, err
}

// receive repeats request until it has an item. In between, it waits until the member gives it a turn.
func (q *Queue) receive(ctx context.Context, waits bool, request func() (delivery, error)) (delivery, error) {
	c, turns := q.client, queueWatch{}
	if err := checkPath(q.path); err != nil {
		return delivery{}, err
	}
	defer turns.close(c)
	for pauses := (backoff{}); ; {
		item, err := request()
		switch {
		case err != nil && isRepeatable(ctx, toError(err).Code):
			sleep(ctx, pauses.next(), nil)
		case err != nil:
			return delivery{}, err
		case item.Path != "":
			return item, nil
		case item.retry == retryNow:
		case !waits:
			return delivery{}, errNoItem
		default:
			if err := turns.await(ctx, q, item.Revision); err != nil {
				return delivery{}, err
			}
		}
	}
}

// isRepeatable reports whether a request has failed in an outage without any effect. Its timeout may be shorter than ctx.
func isRepeatable(ctx context.Context, code Code) bool {
	return code == ErrSessionEnded || code == ErrTimeout && ctx.Err() == nil
}

// A queueWatch receives the turns of one call that waits for an item.
type queueWatch struct {
	stream  *stream // nil until the call has to wait
	changed broadcast
	hasTurn bool // it is kept if it arrives while a request is in flight
	err     error
}

// await uses up a turn. The queue had no free item at revision.
func (w *queueWatch) await(ctx context.Context, q *Queue, revision uint64) error {
	return q.client.await(ctx, &w.changed, func() (hadTurn bool, err error) {
		if w.stream == nil {
			w.stream = &stream{path: q.path, scope: scopeQueue, consistency: atLeast, from: revision + 1}
			w.stream.onEvent = func(Event, int) { w.hasTurn = true; w.changed.notify() }
			w.stream.onEnd = func(err error) { w.err = err; w.changed.notify() }
			q.client.openStream(w.stream)
		}
		hadTurn, w.hasTurn = w.hasTurn, false
		return hadTurn, w.err
	})
}

func (w *queueWatch) close(c *Client) {
	if w.stream != nil {
		c.locked(func() { w.stream.end(ErrClosed) })
	}
}
