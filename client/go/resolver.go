package synod

import (
	"context"
	"sync/atomic"
)

// A ResolverOption modifies [Client.NewResolver].
type ResolverOption interface{ applyResolver(*Resolver) }

type instanceFilter func(Instance) bool

func (f instanceFilter) applyResolver(r *Resolver) { r.catalog.filters = append(r.catalog.filters, f) }

// WithFilter keeps only the usable instances that match. The function is called when an instance
// appears or changes. It must not block, and its result must depend only on the instance.
func WithFilter(matches func(Instance) bool) ResolverOption { return instanceFilter(matches) }

// WithTag keeps only the instances that have this tag.
func WithTag(tag string) ResolverOption {
	return WithFilter(func(in Instance) bool { return contains(in.Tags, tag) })
}

// A Resolver keeps a local copy of a service's usable instances, so it works while the ensemble is
// unavailable. Usable instances are Passing or Warning. Silent ones count only if the service has no
// others, or if an operator has set its brake and that holds.
//
// Results share their Tags and Metadata with the resolver: do not modify them.
type Resolver struct {
	client       *Client
	service      string
	catalog      catalog
	view         atomic.Pointer[view]
	balancer     balancer
	transport    *transport // for a nil base
	isBackground bool
	cancel       context.CancelFunc
	done         chan struct{}
}

// A view is an immutable state of a resolver.
type view struct {
	targets
	err      error // why the copy is not updated
	replaced chan struct{}
}

// NewResolver loads a service, which need not exist yet, and follows it until the resolver or the
// client is closed. Without a quorum it starts from a member's own data.
func (c *Client) NewResolver(ctx context.Context, service string, options ...ResolverOption) (*Resolver, error) {
	r := &Resolver{client: c, service: service, done: make(chan struct{})}
	r.transport = &transport{resolver: r, base: newBaseTransport()}
	r.balancer.position.Store(random())
	for _, option := range options {
		option.applyResolver(r)
	}
	if err := r.start(ctx); err != nil {
		return nil, opError("resolve", service, err)
	}
	return r, nil
}

func (r *Resolver) start(ctx context.Context) (err error) {
	if r.catalog.path, err = servicePath(r.service); err != nil {
		return err
	}
	var watch *Watch
	if r.isBackground {
		r.publish(targets{}, errorf(ErrNoQuorum, "the service has not been loaded yet"))
	} else if watch, err = r.load(ctx); err != nil {
		return err
	}
	ctx, r.cancel = context.WithCancel(r.client.ctx)
	r.client.locked(func() { err = r.client.spawn(func() { r.run(ctx, watch) }) })
	return err
}

func (r *Resolver) load(ctx context.Context) (*Watch, error) {
	ctx, cancel := r.client.limit(ctx)
	defer cancel()
	mayBeLocal := watchOption(func(s *stream) { s.consistency = local })
	watch, err := r.client.Watch(ctx, r.catalog.path, WithChildren(), WithInitialState(), mayBeLocal)
	if err != nil {
		return nil, err
	}
	if err := r.update(ctx, watch); err != nil {
		watch.Close()
		return nil, err
	}
	return watch, nil
}

// run follows the service, beginning with watch unless that is nil.
func (r *Resolver) run(ctx context.Context, watch *Watch) {
	defer close(r.done)
	defer r.transport.CloseIdleConnections()
	defer func() { close(r.view.Swap(&view{err: ErrClosed, replaced: r.done}).replaced) }()
	for retries := r.client.newRetrier(); ; watch = nil {
		var err error
		if watch == nil {
			watch, err = r.load(ctx)
		}
		if err == nil {
			retries.reset()
			for err == nil {
				err = r.update(ctx, watch)
			}
			watch.Close()
		}
		if isAny(err, ErrCanceled, ErrClosed) {
			return
		}
		if old := r.view.Load(); messageOf(old.err) != err.Error() {
			r.publish(old.targets, err)
		}
		if !sleep(ctx, retries.fail(r.Err()), nil) {
			return
		}
	}
}

// update waits for events, and publishes one view for all that have arrived.
func (r *Resolver) update(ctx context.Context, watch *Watch) error {
	var events []Event
	if err := watch.takeAll(ctx, func(all []Event) bool { events = all; return true }); err != nil {
		return err
	}
	apply := func() {
		for _, event := range events {
			r.catalog.apply(event)
		}
	}
	if r.catalog.filters == nil {
		apply()
	} else {
		r.client.callbacks.call(apply) // this costs a stack trace
	}
	if r.catalog.needsStat {
		node, err := r.client.Get(ctx, r.catalog.path, AtLeast(0), WithoutData())
		if err != nil && !isAny(err, ErrNotFound) {
			return err
		}
		r.catalog.service, r.catalog.needsStat = node.Stat, false
	}
	r.publish(newTargets(r.catalog.usable()), nil)
	return nil
}

func (r *Resolver) publish(t targets, err error) {
	if old := r.view.Swap(&view{t, err, make(chan struct{})}); old != nil {
		close(old.replaced)
	}
}

// Instances returns the usable instances, sorted by ID.
func (r *Resolver) Instances() []Instance {
	usable := r.view.Load().instances
	instances := make([]Instance, len(usable))
	for i, in := range usable {
		instances[i] = *in
	}
	return instances
}

// Changed returns a channel that is closed at the next change of the service, or once Err is
// [ErrClosed]. Call it before Instances, so that no change is missed.
func (r *Resolver) Changed() <-chan struct{} { return r.view.Load().replaced }

// Wait waits until there is a usable instance.
func (r *Resolver) Wait(ctx context.Context) error {
	for v := r.view.Load(); len(v.instances) == 0; v = r.view.Load() {
		select {
		case <-v.replaced:
		case <-r.done:
			return opError("resolve", r.service, ErrClosed)
		case <-ctx.Done():
			return &Error{Op: "resolve", Path: r.service, Code: ErrNoInstance, Err: ctx.Err(), Message: messageOf(r.problem())}
		}
	}
	return nil
}

// Err returns why the copy may be out of date, such as [ErrNoQuorum] or [ErrDenied], or else nil.
func (r *Resolver) Err() error { return opError("resolve", r.service, r.problem()) }

func (r *Resolver) problem() error { return firstError(r.view.Load().err, r.client.Status().Err) }

// Close stops the resolver, which then has no instances. It returns nil.
func (r *Resolver) Close() error {
	r.cancel()
	<-r.done
	return nil
}
