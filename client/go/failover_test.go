package synod_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
	"example.org/synod.git/client/go/internal/wire"
	"example.org/synod.git/client/go/synodtest"
)

func TestWritesAndEventsComeOnceThroughFaults(t *testing.T) {
	const writes = 1100 // more than a session's window
	_, path := setUp(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	watch, counts := must(c.Watch(ctx, path)), map[byte]int{}
	relay.filter(func(f *frame) bool {
		switch counts[f.kind]++; {
		case f.kind == wire.Request && counts[f.kind] == 40:
			f.respond(synod.ErrBusy)
			return false
		case f.kind == wire.Response && counts[f.kind] == 1200:
			f.client.Close()
		case f.kind == wire.Event && counts[f.kind] == 2:
			f.body = f.body[:len(f.body)-1]
		}
		return true
	})
	versions := make([]uint64, writes)
	concurrently(writes, func(i int) { versions[i] = must(c.Put(ctx, path, []byte(fmt.Sprint(i)))).Version })
	equal(t, must(c.Get(ctx, path)).Version, writes-1)
	for next := uint64(0); next < writes; {
		for _, change := range must(watch.Next(ctx)).Changes {
			var i int
			must(fmt.Sscan(string(change.Data), &i))
			equal(t, []uint64{change.Version, versions[i]}, []uint64{next, next})
			next++
		}
	}
}

func TestRateLimitOnlyDelaysCalls(t *testing.T) {
	t.Parallel()
	c := dial(t, synodtest.Start(t, "--limit-requests", "100").Config())
	concurrently(200, func(int) {
		must(c.Put(ctx, "/limited", nil))
		must(c.Get(ctx, "/limited"))
	})
	equal(t, must(c.Get(ctx, "/limited")).Version, 199)
}

func TestReadSettlesAnUnknownOutcome(t *testing.T) {
	_, path := setUp(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	canceled, cancel := context.WithCancel(ctx)
	defer cancel()
	relay.filter(func(f *frame) bool {
		if f.op == opPut {
			cancel()
		}
		return f.op == 0 || f.op == opGet || canceled.Err() == nil
	})
	err := errOf(c.Put(canceled, path, nil))
	is(t, err, synod.ErrUnknownOutcome)
	is(t, err, context.Canceled)
	is(t, errOf(c.Get(briefly(t), path)), context.DeadlineExceeded) // the write could still arrive
	is(t, errOf(c.Get(ctx, path, synod.Local())), synod.ErrNotFound)
	relay.heal()
	is(t, errOf(c.Get(ctx, path)), synod.ErrNotFound)
	must(c.Create(ctx, path, nil))
}

func TestRefusalOfASecondCopyKeepsTheFirstOutcome(t *testing.T) {
	_, path := setUp(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	for lost, want := range map[byte]error{wire.Request: synod.ErrUnsupported, wire.Response: nil} {
		isCut := relay.cutAt(lost, opPut)
		result := async(func() error { return errOf(c.Put(ctx, path, nil)) })
		receive(t, isCut)
		relay.restart(member.Endpoint(), func(f *frame) bool {
			if f.op == opPut {
				f.respond(synod.ErrUnsupported)
			}
			return f.op != opPut
		})
		is(t, receive(t, result), want)
	}
	equal(t, must(c.Get(ctx, path)).Version, 0)
}

func TestEndOfTheSessionMakesSentWritesUnknown(t *testing.T) {
	_, path := setUp(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	session, isCut := must(c.Session(ctx)), relay.cutAt(wire.Response, opPut)
	result := async(func() error { return errOf(c.Put(ctx, path, nil)) })
	receive(t, isCut)
	command(t, "session", "end", fmt.Sprint(session.ID()))
	relay.heal()
	err := receive(t, result)
	is(t, err, synod.ErrUnknownOutcome)
	is(t, err, synod.ErrSessionEnded)
	is(t, session.Context().Err(), context.Canceled)
	equal(t, must(c.Put(ctx, path, nil)).Version, 1)
}

func TestMalformedResultsAreErrors(t *testing.T) {
	_, path := setUp(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	relay.filter(func(f *frame) bool {
		if f.kind == wire.Response && f.op <= opAcquire {
			f.body = wire.Array(5).Uint(f.xid).Uint(0).Uint(1).Uint(0).Array(2).Bool(true).Bool(true)
		}
		return true
	})
	is(t, errOf(c.Get(ctx, path)), synod.ErrBadMessage)
	is(t, errOf(c.List(ctx, path)), synod.ErrBadMessage)
	is(t, errOf(c.Put(ctx, path, nil)), synod.ErrUnknownOutcome)
	is(t, errOf(c.Lock(ctx, path+"-lock")), synod.ErrBadMessage)
}

func TestClientFollowsAnUnrelatedEnsembleAtTheSameAddress(t *testing.T) {
	_, path := setUp(t)
	c, relay := dialRelay(t, synodtest.Start(t).Endpoint(), 10*time.Minute)
	must(c.Put(ctx, path, nil))
	lock, watch := must(c.Lock(ctx, path+"-lock")), must(c.Watch(ctx, path))
	must(c.Register(ctx, path[1:], synod.Instance{Port: 1}))
	relay.restart(member.Endpoint(), nil)
	event := must(watch.Next(ctx))
	equal(t, event.IsState && event.Compacted && len(event.Nodes) == 0, true)
	is(t, lock.Err(), synod.ErrWrongCluster)
	eventually(t, func() bool { return children(c, "/services"+path) == 1 })
}

func TestARefusedWatchContinuesAtTheNextCall(t *testing.T) {
	other, path := setUp(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	watch := must(c.Watch(ctx, path))
	refuse := func() {
		relay.restart(member.Endpoint(), func(f *frame) bool {
			if f.op == opWatch {
				f.respond(synod.ErrLimit)
			}
			return f.op != opWatch
		})
		is(t, errOf(watch.Next(ctx)), synod.ErrLimit)
		is(t, errOf(watch.Next(ctx)), synod.ErrLimit)
	}
	refuse()
	missed := must(other.Put(ctx, path, nil)).Revision
	relay.heal()
	equal(t, must(watch.Next(ctx)).Changes[0].Revision, missed)

	// An unrelated ensemble has neither its revisions nor its leases.
	lease := must(c.GrantLease(ctx, time.Hour))
	refuse()
	relay.restart(synodtest.Start(t).Endpoint(), nil)
	receive(t, lease.Done())
	is(t, lease.Err(), synod.ErrWrongCluster)
	session := must(c.Session(ctx))
	equal(t, must(watch.Next(ctx)).Compacted, true)
	is(t, session.Context().Err(), nil)
}

func TestCloseEndsEverythingAndLeavesNoGoroutine(t *testing.T) {
	for _, isCutOff := range []bool{false, true} {
		c, relay := dialRelay(t, member.Endpoint(), time.Hour)
		path := newPath()
		lock, watch, resolver := must(c.Lock(ctx, path, synod.Shared())), must(c.Watch(ctx, "/quiet")), must(c.NewResolver(ctx, "none"))
		must(c.Lock(ctx, path, synod.Shared()))
		check := synod.Check{Timeout: time.Hour, Run: func(ctx context.Context) error { <-ctx.Done(); return nil }}
		registration := must(c.Register(ctx, path[1:], synod.Instance{Port: 1}, check))
		blocked := []<-chan error{
			async(func() error { return errOf(c.Lock(ctx, path)) }),
			async(func() error { return errOf(watch.Next(ctx)) }),
			async(func() error { return resolver.Wait(ctx) }),
		}
		if isCutOff {
			relay.cut()
		}
		concurrently(2, func(int) { c.Close() })
		equal(t, goroutines("Client).run", "localCopy", "Registration).run", "conn).exchange"), "")
		for _, result := range blocked {
			is(t, receive(t, result), synod.ErrClosed)
		}
		for _, err := range []error{lock.Unlock(ctx), registration.Err(), errOf(c.Get(ctx, path)), errOf(c.Watch(ctx, path))} {
			is(t, err, synod.ErrClosed)
		}
		if !isCutOff {
			other := dial(t, member.Config())
			eventually(t, func() bool { return children(other, path)+children(other, "/services"+path) == 0 })
			other.Close()
		}
	}
}

func TestLockSurvivesSilentAndStaleNameServers(t *testing.T) {
	_, path := setUp(t)
	own := synodtest.Start(t)
	first, relay := dialRelay(t, own.Endpoint(), time.Minute)
	config := synod.Config{
		Endpoints:      []string{strings.Replace(first.Status().Endpoint, "127.0.0.1", "member.test", 1)},
		SessionTimeout: 10 * time.Minute, RequestTimeout: waitLimit,
	}
	first.Close()
	answers := make(chan string, 1) // the name server is silent unless one is here
	answers <- "127.0.0.1"
	c := must(synod.DialWithLookup(ctx, config, func(ctx context.Context, _ string) ([]string, error) {
		select {
		case answer := <-answers:
			return []string{answer}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}))
	defer c.Close()
	lock := must(c.Lock(ctx, path))
	reconnect := func() {
		relay.restart(own.Endpoint(), nil)
		must(c.Put(ctx, "/fenced", nil, lock.Guard()))
	}
	reconnect()
	answers <- "127.0.0.2"
	eventually(t, func() bool { return len(answers) == 0 })
	reconnect()

	// Another ensemble at the remembered address is followed only once DNS confirms that address.
	relay.restart(member.Endpoint(), nil)
	time.Sleep(5 * time.Second)
	is(t, lock.Err(), nil)
	answers <- "127.0.0.1"
	eventually(t, func() bool { return lock.Err() != nil })
}
