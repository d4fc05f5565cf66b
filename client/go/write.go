package synod

import (
	"context"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

// The flags of operations.
const (
	flagSequential = 1 << iota
	flagParents
	flagRecursive
	flagPrevious
	flagWithStat
	flagWithData
	flagShared
	flagTry
)

// A WriteOption modifies a write. Every [Condition] is one. An option that does not apply to the
// operation gives [ErrBadArgument].
type WriteOption interface{ applyWrite(*writeOptions) }

type writeOptions struct {
	flags, lease uint64
	kind         Kind
	ttl          time.Duration
	conditions   []Condition
	err          error
}

type writeOption func(*writeOptions)

func (o writeOption) applyWrite(w *writeOptions) { o(w) }

func withFlag(flag uint64) WriteOption { return writeOption(func(o *writeOptions) { o.flags |= flag }) }

func withKind(kind Kind, lease uint64, ttl time.Duration) WriteOption {
	return writeOption(func(o *writeOptions) {
		if o.kind != KindPersistent {
			o.err = errorf(ErrBadArgument, "a node cannot be both %v and %v", o.kind, kind)
		}
		o.kind, o.lease, o.ttl = kind, lease, ttl
	})
}

// WithParents makes Create and Put create missing parents.
func WithParents() WriteOption { return withFlag(flagParents) }

// Sequential makes Create append an increasing number to the path.
func Sequential() WriteOption { return withFlag(flagSequential) }

// Recursive makes Delete remove the node's descendants too.
func Recursive() WriteOption { return withFlag(flagRecursive) }

// WithPrevious returns the node as it was before the write, in [Result].Node.
func WithPrevious() WriteOption { return withFlag(flagPrevious) }

// Ephemeral makes the node of Create or Put end with the client's [Session].
func Ephemeral() WriteOption { return withKind(KindEphemeral, 0, 0) }

// WithLease makes the node of Create or Put end with a [Lease].
func WithLease(id uint64) WriteOption { return withKind(KindLeased, id, 0) }

// WithTTL makes the node of Create or Put end when it has no children and was not written for ttl.
func WithTTL(ttl time.Duration) WriteOption { return withKind(KindTTL, 0, ttl) }

// Container makes the node of Create or Put end about a minute after its last child.
func Container() WriteOption { return withKind(KindContainer, 0, 0) }

// A Result describes an operation that has succeeded.
type Result struct {
	Revision uint64
	Path     string // includes the number that Sequential appended
	Version  uint64 // the new version of a node that was written
	Deleted  int    // the number of deleted nodes
	Node     *Node  // of OpGet, or with WithPrevious if the node existed
}

// Create creates a node, or fails with [ErrExists].
func (c *Client) Create(ctx context.Context, path string, data []byte, options ...WriteOption) (Result, error) {
	return c.write(ctx, nil, OpCreate(path, data, options...))
}

// Set replaces the data of a node, or fails with [ErrNotFound].
func (c *Client) Set(ctx context.Context, path string, data []byte, options ...WriteOption) (Result, error) {
	return c.write(ctx, nil, OpSet(path, data, options...))
}

// Put creates a node or replaces its data. An existing node keeps its lifetime, unless an option
// gives it another.
func (c *Client) Put(ctx context.Context, path string, data []byte, options ...WriteOption) (Result, error) {
	return c.write(ctx, nil, OpPut(path, data, options...))
}

// Delete deletes a node, or fails with [ErrNotFound] or [ErrNotEmpty].
func (c *Client) Delete(ctx context.Context, path string, options ...WriteOption) (Result, error) {
	return c.write(ctx, nil, OpDelete(path, options...))
}

// write executes op in the session s, or in any if that is nil.
func (c *Client) write(ctx context.Context, s *session, op Op) (Result, error) {
	if op.err != nil {
		return Result{}, op.wrap(op.err)
	}
	r, err := c.do(ctx, op.call(s))
	if err != nil {
		return Result{}, op.wrap(err)
	}
	return op.decode(r.revision, &r.result), op.wrap(unreadable(&r.result))
}

// unreadable reports a malformed result of a write, without claiming that nothing has changed.
func unreadable(result *wire.Fields) error {
	if err := result.Err(); err != nil {
		return &Error{Code: ErrUnknownOutcome, Err: toError(err)}
	}
	return nil
}

// An Op is an operation of a [Txn]. It has its own copy of the data.
type Op struct {
	name, path string
	number     uint64
	body       []byte
	err        error
}

// OpGet reads a node. A missing node fails the transaction.
func OpGet(path string) Op { return newOp("get", opGet, path, nil, nil) }

// OpCheck fails the transaction unless the conditions hold after the earlier operations.
func OpCheck(path string, conditions ...Condition) Op {
	return newOp("check", opCheck, path, nil, []WriteOption{writeOption(func(o *writeOptions) { o.conditions = conditions })})
}

// OpCreate is [Client.Create] in a transaction.
func OpCreate(path string, data []byte, options ...WriteOption) Op {
	return newOp("create", opCreate, path, data, options)
}

// OpSet is [Client.Set] in a transaction.
func OpSet(path string, data []byte, options ...WriteOption) Op {
	return newOp("set", opSet, path, data, options)
}

// OpPut is [Client.Put] in a transaction.
func OpPut(path string, data []byte, options ...WriteOption) Op {
	return newOp("put", opPut, path, data, options)
}

// OpDelete is [Client.Delete] in a transaction.
func OpDelete(path string, options ...WriteOption) Op {
	return newOp("delete", opDelete, path, nil, options)
}

func newOp(name string, number uint64, path string, data []byte, options []WriteOption) Op {
	o := writeOptions{err: checkPath(path)}
	for _, option := range options {
		option.applyWrite(&o)
	}
	fields := 4
	if o.kind != KindPersistent {
		if fields += 3; number != opCreate && number != opPut {
			o.err = errorf(ErrBadArgument, "only Create and Put set the lifetime of a node")
		}
	}
	body := make(wire.Buffer, 0, len(path)+len(data)+16).Array(fields).Str(path).Uint(o.flags).Bin(data)
	body, err := appendConditions(body, o.conditions)
	if o.kind != KindPersistent {
		body = body.Uint(uint64(o.kind)).Uint(o.lease).Uint(toMillis(o.ttl))
	}
	if o.err != nil {
		err = o.err
	}
	return Op{name, path, number, body, err}
}

func (op Op) call(s *session) *call {
	return &call{op: op.number, body: op.body, isWrite: true, session: s}
}

func (op Op) wrap(err error) error { return opError(op.name, op.path, err) }

func (op Op) decode(revision uint64, f *wire.Fields) Result {
	result, node := Result{Revision: revision, Path: op.path}, wire.Fields{}
	switch op.number {
	case opGet:
		node = *f
	case opDelete:
		result.Deleted, node = int(f.Uint()), f.Array()
	case opCreate, opSet, opPut:
		result.Version, result.Path = f.Uint(), orDefault(f.Str(), op.path)
		f.Skip(1)
		node = f.Array()
	}
	if node.More() {
		decoded := decodeNode(op.path, revision, &node)
		result.Node = &decoded
	}
	return result
}
