package synod_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
)

// A runner calls work under a lock, by WithLock or by Lead.
type runner func(c *synod.Client, path string, work func(context.Context, synod.Guard) error, options ...synod.LockOption) error

func forEachRunner(t *testing.T, test func(*testing.T, runner)) {
	t.Parallel()
	t.Run("WithLock", func(t *testing.T) {
		test(t, func(c *synod.Client, path string, work func(context.Context, synod.Guard) error, options ...synod.LockOption) error {
			return c.WithLock(ctx, path, func(ctx context.Context, l *synod.Lock) error { return work(ctx, l.Guard()) }, options...)
		})
	})
	t.Run("Lead", func(t *testing.T) {
		test(t, func(c *synod.Client, path string, work func(context.Context, synod.Guard) error, options ...synod.LockOption) error {
			return c.Lead(ctx, path, nil, func(ctx context.Context, term *synod.Term) error { return work(ctx, term.Guard()) }, options...)
		})
	})
}

func TestCloseWaitsForWorkWhichCanStillWrite(t *testing.T) {
	forEachRunner(t, func(t *testing.T, run runner) {
		c, path := setUp(t)
		other, guards, finish := dial(t, member.Config()), make(chan synod.Guard), make(chan struct{})
		plain := must(c.Lock(ctx, path+"-plain"))
		must(other.Lock(ctx, path+"-taken"))
		waiter := async(func() error { return run(c, path+"-taken", nil) })
		result := async(func() error {
			return run(c, path, func(work context.Context, guard synod.Guard) error {
				guards <- guard
				<-work.Done()
				<-finish
				return nil
			}, synod.WithDelay(time.Minute))
		})
		guard := receive(t, guards)
		eventually(t, func() bool { return children(other, path+"-taken") == 2 })
		queued := async(func() error { return errOf(c.Lock(ctx, path)) })
		closes := []<-chan error{async(c.Close), async(c.Close)}

		is(t, receive(t, waiter), synod.ErrClosed)
		is(t, receive(t, queued), synod.ErrClosed)
		is(t, plain.Err(), synod.ErrClosed)
		is(t, errOf(c.TryLock(ctx, path+"-new")), synod.ErrClosed)
		eventually(t, func() bool { return children(other, path+"-taken") == 1 })
		must(c.Put(ctx, path+"-data", nil, guard, plain.Guard()))
		equal(t, len(closes[0])+len(closes[1]), 0)

		close(finish)
		is(t, receive(t, result), synod.ErrClosed)
		is(t, receive(t, closes[0]), nil)
		is(t, receive(t, closes[1]), nil)
		must(other.TryLock(ctx, path)) // without the delay
		must(other.TryLock(ctx, path+"-plain"))
	})
}

func TestCloseLeavesTheSessionToExpireIfWorkDoesNotStop(t *testing.T) {
	forEachRunner(t, func(t *testing.T, run runner) {
		other, path := setUp(t)
		config := member.Config()
		config.SessionTimeout = 30 * time.Second
		lines := logInto(&config)
		c, began, finish := dial(t, config), make(chan struct{}), make(chan struct{})
		must(c.Register(ctx, path[1:], synod.Instance{Port: 1}))
		result := async(func() error {
			return run(c, path, func(context.Context, synod.Guard) error { close(began); <-finish; return nil })
		})
		receive(t, began)
		is(t, c.Close(), synod.ErrTimeout)
		lines.await(t, "the work under "+path+" did not stop within 3s")
		close(finish)
		is(t, receive(t, result), synod.ErrClosed)
		eventually(t, func() bool { return children(other, "/services"+path) == 0 })
		is(t, errOf(other.TryLock(ctx, path)), synod.ErrHeld)
	})
}

func TestCloseFromWorkReturnsAtOnce(t *testing.T) {
	forEachRunner(t, func(t *testing.T, run runner) {
		c, path := setUp(t)
		other := dial(t, member.Config())
		is(t, run(c, path, func(work context.Context, guard synod.Guard) error {
			inner := dial(t, member.Config())
			is(t, inner.Close(), nil)
			is(t, inner.Status().Err, synod.ErrClosed) // another client's Close waits as usual
			is(t, c.Close(), nil)
			is(t, work.Err(), context.Canceled)
			must(c.Put(ctx, path+"-data", nil, guard))
			return nil
		}, synod.WithDelay(time.Minute)), synod.ErrClosed)
		is(t, c.Close(), nil)
		must(other.TryLock(ctx, path))
	})
}

func TestCloseFromACallbackCompletes(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(c *synod.Client, service string, callback func()){
		"listener": func(c *synod.Client, _ string, callback func()) {
			c.OnStatusChange(func(synod.StatusChange) { callback() })
		},
		"filter": func(c *synod.Client, service string, callback func()) {
			must(c.Register(ctx, service, synod.Instance{Port: 1}))
			must(c.NewResolver(ctx, service, synod.InBackground(), synod.WithFilter(func(synod.Instance) bool { callback(); return true })))
		},
		"check": func(c *synod.Client, service string, callback func()) {
			check := synod.Check{Timeout: time.Hour, Run: func(context.Context) error { callback(); return nil }}
			must(c.Register(ctx, service, synod.Instance{Port: 1}, check))
		},
	} {
		c, returned := dial(t, member.Config()), make(chan error, 8)
		start(c, newPath()[1:], func() { returned <- c.Close() })
		if receive(t, returned) != nil || receive(t, async(c.Close)) != nil || !errors.Is(c.Status().Err, synod.ErrClosed) {
			t.Errorf("Close from a %s has failed", name)
		}
	}
}

func TestWithLockReleasesWhateverTheWorkDoes(t *testing.T) {
	c, path := setUp(t)
	with := func(work func(context.Context, *synod.Lock) error) error { return c.WithLock(ctx, path, work) }
	is(t, with(func(context.Context, *synod.Lock) error { return nil }), nil)
	is(t, with(func(context.Context, *synod.Lock) error { return io.EOF }), io.EOF)
	is(t, with(func(ctx context.Context, l *synod.Lock) error { return l.Unlock(ctx) }), nil)
	func() {
		defer func() { equal(t, recover(), any("a bug")) }()
		_ = with(func(context.Context, *synod.Lock) error { panic("a bug") })
	}()
	equal(t, children(c, path), 0)
}

func TestWithLockReportsAndLogsALoss(t *testing.T) {
	other, path := setUp(t)
	config := member.Config()
	lines := logInto(&config)
	is(t, dial(t, config).WithLock(ctx, path, func(work context.Context, _ *synod.Lock) error {
		must(other.Delete(ctx, path, synod.Recursive()))
		receive(t, work.Done())
		return nil
	}), synod.ErrNotHeld)
	lines.await(t, "synod: lock "+path+": the lock is not held")
}

func TestANestedLockGetsAHint(t *testing.T) {
	c, path := setUp(t)
	must(c.Lock(ctx, path))
	if _, err := c.Lock(briefly(t), path); !strings.Contains(err.Error(), "not reentrant") {
		t.Fatal(err)
	}
}
