package synod

import (
	"context"
	"math/bits"
	"net"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

const (
	instanceDialTimeout = 2 * time.Second
	avoidMax            = 10 * time.Second
	forgetAfter         = time.Minute // failures that no trial has followed
)

// targets are instances with the running totals of their weights.
type targets struct {
	instances []*Instance
	totals    []uint64
	preferred *targets // those in the balancer's zone; nil if there are none
}

func newTargets(instances []*Instance) targets {
	t, total := targets{instances: instances, totals: make([]uint64, 0, len(instances))}, uint64(0)
	for _, in := range instances {
		total += uint64(in.Weight)
		t.totals = append(t.totals, total)
	}
	return t
}

// A balancer picks by weight, and avoids an address in proportion to its recent failures. Afterwards it
// lets one trial through at a time, so that an instance that still hangs delays few requests.
type balancer struct {
	zone     string // the preferred one, or ""
	position atomic.Uint64
	mu       sync.Mutex
	picks    uint64
	failed   map[hostPort]failureHistory
}

// A failureHistory describes an address with a failure among its last 16 calls.
type failureHistory struct {
	outcomes uint16    // a set bit is a failure, and the lowest is the latest
	since    time.Time // when the latest failure ended or the latest trial began
	pick     uint64    // the balancer's count of picks at that time
}

type hostPort struct {
	host string
	port int
}

func keyOf(in *Instance) hostPort { return hostPort{in.Address, in.Port} }

func (b *balancer) targets(instances []*Instance) targets {
	t := newTargets(instances)
	if near := filter(instances, func(in *Instance) bool { return b.zone != "" && in.Zone == b.zone }); near != nil {
		preferred := newTargets(near)
		t.preferred = &preferred
	}
	return t
}

// next advances by the golden ratio of the total weight, which spreads any run of picks evenly.
func (b *balancer) next(t targets) *Instance {
	point, _ := bits.Mul64(b.position.Add(0x9e3779b97f4a7c15), t.totals[len(t.totals)-1])
	return t.instances[sort.Search(len(t.totals), func(i int) bool { return t.totals[i] > point })]
}

func (b *balancer) pick(t targets, reportsResult bool) *Instance {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.picks++
	in := b.nextAvailable(t.preferred)
	if in == nil {
		in = b.nextAvailable(&t)
	}
	if in == nil { // all are avoided
		in = b.next(t)
	}
	if h := b.failed[keyOf(in)]; h.outcomes&1 != 0 && reportsResult {
		b.failed[keyOf(in)] = failureHistory{h.outcomes, time.Now(), b.picks}
	}
	return in
}

// nextAvailable returns an instance that is not avoided. Without one it returns nil, and does not advance.
func (b *balancer) nextAvailable(t *targets) *Instance {
	if t == nil {
		return nil
	}
	start := b.position.Load()
	isAvailable := func(in *Instance) bool { return !b.avoids(in, len(t.instances)) }
	// Skipping picks keeps the others' shares. The search is for when most are avoided.
	for i := 0; i <= 16; i++ {
		if in := b.next(*t); isAvailable(in) {
			return in
		}
	}
	if others := filter(t.instances, isAvailable); others != nil {
		return b.next(newTargets(others))
	}
	b.position.Store(start)
	return nil
}

// avoids applies the rule of docs/reference/clients.md, "Failing instances", to a choice among count instances.
func (b *balancer) avoids(in *Instance, count int) bool {
	h := b.failed[keyOf(in)]
	return h.outcomes&1 != 0 && b.picks-h.pick <= 1<<(3*bits.OnesCount16(h.outcomes))+uint64(count) && time.Since(h.since) <= avoidMax
}

// report takes the result of an attempt. A caller that cancels says nothing about the instance.
func (b *balancer) report(ctx context.Context, in *Instance, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		h := b.failed[keyOf(in)]
		if h.outcomes <<= 1; h.outcomes == 0 {
			delete(b.failed, keyOf(in))
		} else {
			b.failed[keyOf(in)] = h
		}
	} else if ctx.Err() != context.Canceled {
		recent := map[hostPort]failureHistory{}
		for address, h := range b.failed {
			if time.Since(h.since) <= forgetAfter {
				recent[address] = h
			}
		}
		recent[keyOf(in)], b.failed = failureHistory{recent[keyOf(in)].outcomes<<1 | 1, time.Now(), b.picks}, recent
	}
}

// Pick returns a usable instance, each in proportion to its weight, or fails with [ErrNoInstance].
// While there are others, it leaves out those that have just failed for DialContext or a Transport.
// Of the rest, it takes those of [PreferZone] if there are any.
func (r *Resolver) Pick() (Instance, error) {
	t, err := r.targets()
	if err != nil {
		return Instance{}, err
	}
	return *r.balancer.pick(t, false), nil
}

func (r *Resolver) targets() (targets, error) {
	v := r.view()
	if len(v.value.instances) == 0 {
		return targets{}, &Error{Op: "resolve", Path: r.service, Code: ErrNoInstance, Err: v.err}
	}
	return v.value, nil
}

// tryEach passes different instances to attempt, for as long as it fails and may be repeated.
func (r *Resolver) tryEach(ctx context.Context, attempt func(*Instance) (mayRepeat bool, err error)) error {
	t, err := r.targets()
	if err = firstError(contextError(ctx), err); err != nil {
		return err
	}
	for {
		in := r.balancer.pick(t, true)
		mayRepeat, err := attempt(in)
		r.balancer.report(ctx, in, err)
		if err == nil || !mayRepeat || len(t.instances) == 1 || contextError(ctx) != nil {
			return err
		}
		t = r.balancer.targets(filter(t.instances, func(other *Instance) bool { return other.ID != in.ID }))
	}
}

// DialContext connects to an instance, and tries the others if that fails. It ignores address, which
// it takes only to fit the dialer hooks of database drivers and other libraries.
func (r *Resolver) DialContext(ctx context.Context, network, address string) (socket net.Conn, err error) {
	err = r.tryEach(ctx, func(in *Instance) (_ bool, err error) {
		socket, err = dialInstance(ctx, network, in.HostPort())
		return true, err
	})
	return socket, err
}

func dialInstance(ctx context.Context, network, address string) (net.Conn, error) {
	return serviceNames.dial(ctx, network, address, instanceDialTimeout)
}
