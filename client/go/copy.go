package synod

import (
	"context"
	"sync/atomic"
	"time"
)

// tooLargePause is long because a member reads up to its limit of a state before it refuses.
const tooLargePause = time.Minute

// A localCopy follows a part of the tree for a [Resolver] or a [Cache]. It loads that part, publishes
// a view after changes, and loads it again after a failure.
type localCopy[T any] struct {
	client       *Client
	op, name     string // for errors
	path         string
	scope        WatchOption
	isBackground bool
	apply        func(context.Context, []Event) (T, error) // the first event of each load is a state
	onEnd        func()                                    // may be nil

	watch  *Watch // the source of the events that apply gets
	view   atomic.Pointer[view[T]]
	cancel context.CancelFunc
	done   chan struct{}
}

// A view is an immutable state of a local copy.
type view[T any] struct {
	value    T
	err      error // why the copy is not updated
	replaced chan struct{}
	source   *stream // nil with err
	applied  uint64  // how many of its events the value includes
}

func (l *localCopy[T]) start(ctx context.Context) (err error) {
	l.done = make(chan struct{})
	l.view.Store(&view[T]{err: errorf(ErrNoQuorum, "it has not been loaded yet"), replaced: make(chan struct{})})
	var watch *Watch
	if !l.isBackground {
		if watch, err = l.load(ctx); err != nil {
			return err
		}
	}
	ctx, l.cancel = context.WithCancel(l.client.ctx)
	l.client.locked(func() { err = l.client.spawn(func() { l.run(ctx, watch) }) })
	return err
}

func (l *localCopy[T]) load(ctx context.Context) (*Watch, error) {
	ctx, cancel := l.client.limit(ctx)
	defer cancel()
	mayBeLocal := watchOption(func(s *stream) { s.consistency, s.isCopy = local, true })
	watch, err := l.client.Watch(ctx, l.path, l.scope, WithInitialState(), mayBeLocal)
	if err == nil {
		if err = l.update(ctx, watch); err == nil {
			return watch, nil
		}
		watch.Close()
	}
	if isAny(err, ErrTooLarge) {
		err = errorf(ErrTooLarge, "the subtree is too large for a watch to load: split it, or move its large values elsewhere")
	}
	return nil, err
}

// run follows the nodes, beginning with watch unless that is nil.
func (l *localCopy[T]) run(ctx context.Context, watch *Watch) {
	defer l.end()
	for retries := l.client.newRetrier(); ; watch = nil {
		var err error
		if watch == nil {
			watch, err = l.load(ctx)
		}
		if err == nil {
			retries.reset()
			for err == nil {
				err = l.update(ctx, watch)
			}
			watch.Close()
		}
		if isAny(err, ErrCanceled, ErrClosed) {
			return
		}
		if old := l.view.Load(); messageOf(old.err) != err.Error() {
			l.publish(&view[T]{value: old.value, err: err})
		}
		pause := retries.fail(l.err())
		if isAny(err, ErrTooLarge) {
			pause = tooLargePause
		}
		if !sleep(ctx, pause, nil) {
			return
		}
	}
}

func (l *localCopy[T]) end() {
	close(l.view.Swap(&view[T]{value: l.view.Load().value, err: ErrClosed, replaced: l.done}).replaced)
	if l.onEnd != nil {
		l.onEnd()
	}
	close(l.done)
}

// update waits for events, and publishes one view for all that have arrived.
func (l *localCopy[T]) update(ctx context.Context, watch *Watch) error {
	var events []Event
	next := &view[T]{source: &watch.stream}
	err := watch.takeAll(ctx, func(all []Event) bool { events, next.applied = all, watch.stream.delivered; return true })
	if err != nil {
		return err
	}
	l.watch = watch
	if next.value, err = l.apply(ctx, events); err == nil {
		l.publish(next)
	}
	return err
}

// reloadAfter makes the watch deliver a new state after the delay. Only apply may call it.
func (l *localCopy[T]) reloadAfter(delay time.Duration) {
	c, s := l.client, &l.watch.stream
	time.AfterFunc(delay, func() { c.locked(func() { s.pause(); s.reset(); s.resume() }) })
}

func (l *localCopy[T]) publish(next *view[T]) {
	next.replaced = make(chan struct{})
	close(l.view.Swap(next).replaced)
}

func (l *localCopy[T]) problem() (err error) {
	l.client.locked(func() {
		v := l.view.Load()
		if err = firstError(v.err, l.client.status().Err); err == nil && v.applied < v.source.currentAt {
			err = errorf(ErrNoQuorum, "it is catching up after an outage")
		}
	})
	return err
}

func (l *localCopy[T]) err() error { return opError(l.op, l.name, l.problem()) }

func (l *localCopy[T]) close() error {
	l.cancel()
	<-l.done
	return nil
}
