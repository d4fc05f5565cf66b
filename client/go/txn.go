package synod

import (
	"context"
	"fmt"

	"example.org/synod.git/client/go/internal/wire"
)

// A Txn runs Then if all conditions hold, and otherwise Else. The branch runs in one revision, and
// its operations see the earlier ones.
type Txn struct {
	If         []Condition
	Then, Else []Op
}

// A TxnResult describes a transaction that was committed.
type TxnResult struct {
	Revision  uint64
	Succeeded bool     // the conditions held, so Then ran
	Results   []Result // one for each operation of the branch that ran
}

// A TxnError names the operation that made a transaction fail.
type TxnError struct {
	InElse bool
	Index  int
	Err    error
}

func (e *TxnError) Error() string {
	return fmt.Sprintf("%v (operation %d of the transaction)", e.Err, e.Index)
}

// Unwrap returns the operation's error.
func (e *TxnError) Unwrap() error { return e.Err }

// Txn executes a transaction. If an operation fails, nothing changes, and the error is a [*TxnError].
func (c *Client) Txn(ctx context.Context, txn Txn) (TxnResult, error) {
	return c.transact(ctx, nil, txn)
}

// transact executes txn in the session s, or in any if that is nil.
func (c *Client) transact(ctx context.Context, s *session, txn Txn) (TxnResult, error) {
	body, err := txn.encode()
	if err != nil {
		return TxnResult{}, err
	}
	return txn.decode(c.do(ctx, &call{op: opTxn, body: body, isWrite: true, session: s}))
}

func (txn Txn) encode() ([]byte, error) {
	body, err := appendConditions(wire.Array(3), txn.If)
	for branch, ops := range [][]Op{txn.Then, txn.Else} {
		body = body.Array(len(ops))
		for i, op := range ops {
			if op.number == 0 {
				op.name, op.err = "txn", errorf(ErrBadArgument, "an Op is the zero value")
			}
			if op.err != nil {
				return nil, &TxnError{branch == 1, i, op.wrap(op.err)}
			}
			body = append(body.Array(2).Uint(op.number), op.body...)
		}
	}
	return body, opError("txn", "", err)
}

func (txn Txn) decode(r *response, err error) (TxnResult, error) {
	f, ops := &r.result, txn.Else
	result := TxnResult{Revision: r.revision, Succeeded: f.Bool()}
	if result.Succeeded {
		ops = txn.Then
	}
	hasIndex, index, entries := f.Peek() == wire.TypeUint, f.Uint(), f.Array()
	if err != nil && hasIndex && index < uint64(len(ops)) {
		return TxnResult{}, &TxnError{!result.Succeeded, int(index), ops[index].wrap(errorf(r.code, "%s", f.Str()))}
	}
	if err != nil {
		return TxnResult{}, opError("txn", "", err)
	}
	for _, op := range ops {
		entry := entries.Array()
		_, fields := entry.Uint(), entry.Array()
		result.Results = append(result.Results, op.decode(r.revision, &fields))
	}
	return result, opError("txn", "", unreadable(f))
}
