package synod

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"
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
	return WithFilter(func(in Instance) bool { return slices.Contains(in.Tags, tag) })
}

type preferredZone string

func (z preferredZone) applyResolver(r *Resolver) { r.catalog.targets.zone = string(z) }

// PreferZone makes the resolver pick among the instances of this zone that it does not avoid. If there
// are none, it picks among all. An empty zone means no preference.
func PreferZone(zone string) ResolverOption { return preferredZone(zone) }

// A Resolver keeps a local copy of a service's usable instances, so it works while the ensemble is
// unavailable. Usable instances are Passing or Warning. Silent ones count only if the service has no
// others, or if an operator has set its brake and that holds.
//
// Results share their Tags and Metadata with the resolver: do not modify them.
type Resolver struct {
	service   string
	copy      localCopy[targets]
	catalog   catalog
	balancer  balancer
	transport *transport // for a nil base
	ensemble  int        // the client's, as of the latest state
	graceEnd  time.Time  // see keepsMissing
}

// NewResolver loads a service, which need not exist yet, and follows it until the resolver or the
// client is closed. Without a quorum it starts from a member's own data.
func (c *Client) NewResolver(ctx context.Context, service string, options ...ResolverOption) (*Resolver, error) {
	path, err := servicePath(service)
	if err != nil {
		return nil, opError("resolve", service, err)
	}
	r := &Resolver{service: service, catalog: catalog{path: path}}
	r.transport = &transport{resolver: r, base: newBaseTransport()}
	r.copy = localCopy[targets]{
		client: c, op: "resolve", name: service, path: path, scope: WithChildren(),
		apply: r.apply, onEnd: r.transport.CloseIdleConnections,
	}
	c.locked(func() { r.ensemble = c.ensemble })
	r.balancer.position.Store(rand.Uint64())
	for _, option := range options {
		option.applyResolver(r)
	}
	if err := r.copy.start(ctx); err != nil {
		return nil, opError("resolve", service, err)
	}
	return r, nil
}

// Services returns the names of the services that the user may read, in byte order. A service need
// not have a usable instance.
func (c *Client) Services(ctx context.Context, options ...ReadOption) (names []string, err error) {
	listing, err := c.List(ctx, "/services", append([]ReadOption{WithoutData()}, options...)...)
	if err != nil && !isAny(err, ErrNotFound) {
		return nil, err
	}
	for _, node := range listing.Children {
		if isName(node.Name()) { // not the parent of the hosts' records
			names = append(names, node.Name())
		}
	}
	return names, nil
}

// keepsMissing reports whether a state that arrives now must keep the instances that it lacks. After a
// restore they get one session timeout to register again, and then another state decides.
func (r *Resolver) keepsMissing() bool {
	c := r.copy.client
	c.locked(func() {
		if r.ensemble != c.ensemble {
			r.ensemble, r.graceEnd = c.ensemble, time.Now().Add(c.settings.SessionTimeout)
		}
	})
	left := time.Until(r.graceEnd)
	if left > 0 {
		r.copy.reloadAfter(left)
	}
	return left > 0
}

func (r *Resolver) apply(ctx context.Context, events []Event) (targets, error) {
	if slices.ContainsFunc(events, func(event Event) bool { return event.IsState }) {
		r.catalog.keepsMissing = r.keepsMissing()
	}
	apply := func() {
		for _, event := range events {
			r.catalog.apply(event)
		}
	}
	if r.catalog.filters == nil {
		apply()
	} else {
		r.copy.client.callbacks.call(apply) // this costs a stack trace
	}
	if r.catalog.needsStat {
		node, err := r.copy.client.Get(ctx, r.catalog.path, AtLeast(0), WithoutData())
		if err != nil && !isAny(err, ErrNotFound) {
			return targets{}, err
		}
		r.catalog.service, r.catalog.needsStat = node.Stat, false
	}
	return r.catalog.usable(), nil
}

// view returns the latest one. That of a closed resolver has no instances.
func (r *Resolver) view() view[targets] {
	v := *r.copy.view.Load()
	if v.err == ErrClosed {
		v.value = targets{}
	}
	return v
}

// Instances returns the usable instances of all zones, sorted by ID.
func (r *Resolver) Instances() []Instance {
	usable := r.view().value.all.instances()
	instances := make([]Instance, len(usable))
	for i, in := range usable {
		instances[i] = *in
	}
	return instances
}

// Changed returns a channel that is closed at the next change of the service, or once Err is
// [ErrClosed]. Call it before Instances, so that no change is missed.
func (r *Resolver) Changed() <-chan struct{} { return r.view().replaced }

// Wait waits until there is a usable instance.
func (r *Resolver) Wait(ctx context.Context) error {
	for v := r.view(); v.value.all == nil; v = r.view() {
		select {
		case <-v.replaced:
		case <-r.copy.done:
			return opError("resolve", r.service, ErrClosed)
		case <-ctx.Done():
			return &Error{Op: "resolve", Path: r.service, Code: ErrNoInstance, Err: ctx.Err(), Message: messageOf(r.copy.problem())}
		}
	}
	return nil
}

// Err returns why the copy may be out of date, such as [ErrNoQuorum] or [ErrDenied], or else nil.
func (r *Resolver) Err() error { return r.copy.err() }

// Close stops the resolver, which then has no instances. It returns nil.
func (r *Resolver) Close() error { return r.copy.close() }
