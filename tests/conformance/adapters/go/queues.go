// Queues and counters.
package main

import (
	"context"
	"strconv"

	synod "example.org/synod.git/client/go"
)

func (c client) add(ctx context.Context, r request) (fields, error) {
	delta, err := strconv.ParseInt(r.Delta, 10, 64)
	if err != nil {
		return nil, err
	}
	sum, err := c.Counter(r.Path).Add(ctx, delta)
	return fields{"value": strconv.FormatInt(sum, 10)}, err
}

func (c client) enqueue(ctx context.Context, r request) (fields, error) {
	_, err := c.Queue(r.Path).Put(ctx, []byte(r.Data))
	return nil, err
}

func (c client) take(ctx context.Context, r request) (fields, error) {
	take := c.Queue(r.Path).Take
	if r.Try {
		take = c.Queue(r.Path).TryTake
	}
	item, err := take(ctx)
	return fields{"path": item.Path, "data": string(item.Data)}, err
}

func (c client) claim(ctx context.Context, r request) (fields, error) {
	acquire := c.Queue(r.Path).Claim
	if r.Try {
		acquire = c.Queue(r.Path).TryClaim
	}
	claim, err := acquire(ctx)
	if err != nil {
		return nil, err
	}
	objects.Store(r.ID, object{
		"ack": func(ctx context.Context, r request) (fields, error) {
			var ops []synod.Op
			if r.Path != "" {
				ops = append(ops, synod.OpCreate(r.Path, []byte(r.Data), synod.WithParents()))
			}
			_, err := claim.Ack(ctx, ops...)
			return nil, err
		},
		"wait":  func(ctx context.Context, _ request) (fields, error) { return nil, await(ctx, claim.Context().Done()) },
		"close": func(ctx context.Context, _ request) (fields, error) { return nil, claim.Release(ctx) },
	})
	return fields{"path": claim.Path, "data": string(claim.Data), "token": claim.Guard().Token, "deliveries": claim.Deliveries}, nil
}
