// Locks and elections.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"sync/atomic"
	"time"

	synod "example.org/synod.git/client/go"
)

func (c client) lock(ctx context.Context, r request) (fields, error) {
	acquire, options := c.Lock, []synod.LockOption{synod.WithValue([]byte(r.Value)), synod.WithHolders(r.Holders)}
	if r.Try {
		acquire = c.TryLock
	}
	if r.Shared {
		options = append(options, synod.Shared())
	}
	lock, err := acquire(ctx, r.Path, options...)
	if err != nil {
		return nil, err
	}
	objects.Store(r.ID, object{
		"state": func(context.Context, request) (fields, error) {
			err := lock.Err()
			return state(err == nil, err != nil, err), nil
		},
		"wait":  func(ctx context.Context, _ request) (fields, error) { return nil, await(ctx, lock.Context().Done()) },
		"close": func(ctx context.Context, _ request) (fields, error) { return nil, lock.Unlock(ctx) },
	})
	return fields{"token": lock.Token()}, nil
}

func appendLine(journal, word string, token uint64) {
	if journal == "" {
		return
	}
	file, err := os.OpenFile(journal, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err == nil {
		defer file.Close()
		_, err = fmt.Fprintln(file, word, token)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// runWork is the work under a lock or during a term.
func (c client) runWork(ctx context.Context, r request, token uint64) error {
	appendLine(r.Journal, "begin", token)
	if r.CloseClient {
		if err := c.Close(); err != nil {
			return err
		}
		appendLine(r.Journal, "closed", token)
	}
	<-ctx.Done()
	time.Sleep(millis(r.StopMS))
	appendLine(r.Journal, "end", token)
	return nil
}

func (c client) work(_ context.Context, r request) (fields, error) {
	go func() {
		err := c.WithLock(context.Background(), r.Path, func(ctx context.Context, lock *synod.Lock) error {
			return c.runWork(ctx, r, lock.Token())
		}, synod.WithDelay(millis(r.DelayMS)))
		log.Printf("the work under %s has ended: %v", r.Path, err)
	}()
	return nil, nil
}

// A candidate runs Lead until it is closed.
type candidate struct {
	term    func() *synod.Term // the current one
	begun   atomic.Uint64      // the token of the latest term in terms
	terms   atomic.Int64
	refusal atomic.Int64 // its number
	cancel  context.CancelFunc
	stopped chan struct{}
	result  error // of Lead, once stopped is closed
}

func (c client) campaign(_ context.Context, r request) (fields, error) {
	life, cancel := context.WithCancel(context.Background())
	k := &candidate{term: func() *synod.Term { return c.Term(r.Path) }, cancel: cancel, stopped: make(chan struct{})}
	go func() {
		defer close(k.stopped)
		k.result = c.Lead(life, r.Path, []byte(r.Value), func(ctx context.Context, term *synod.Term) error {
			k.terms.Add(1)
			k.begun.Store(term.Token())
			return c.runWork(ctx, r, term.Token())
		}, synod.WithDelay(millis(r.DelayMS)), synod.OnRefusal(func(err error) { k.refusal.Store(int64(errorNumber(err))) }))
	}()
	objects.Store(r.ID, object{"state": k.state, "update": k.update, "close": k.close})
	return nil, nil
}

func (k *candidate) state(context.Context, request) (fields, error) {
	if isClosed(k.stopped) {
		return state(false, true, k.result), nil
	}
	term := k.term()
	result := state(term != nil && term.Token() == k.begun.Load(), false, nil)
	result["terms"], result["problem"] = k.terms.Load(), k.refusal.Load()
	result["token"] = k.begun.Load()
	return result, nil
}

func (k *candidate) update(ctx context.Context, r request) (fields, error) {
	return nil, k.term().Proclaim(ctx, []byte(r.Value))
}

func (k *candidate) close(ctx context.Context, _ request) (fields, error) {
	k.cancel()
	return nil, await(ctx, k.stopped)
}

func (c client) observe(ctx context.Context, r request) (fields, error) {
	watch, err := c.WatchLeader(ctx, r.Path)
	if err != nil {
		return nil, err
	}
	objects.Store(r.ID, object{
		"close": closer(watch.Close),
		"next": func(ctx context.Context, _ request) (fields, error) {
			leader, err := watch.Next(ctx)
			return fields{"value": string(leader.Value), "token": leader.Token}, err
		},
	})
	return nil, nil
}
