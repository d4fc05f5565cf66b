package synod

import (
	"context"
	"math"
	"math/bits"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	instanceDialTimeout = 2 * time.Second
	avoidMax            = 10 * time.Second
	forgetAfter         = time.Minute // failures that no trial has followed
)

// A balancer picks by weight, and avoids an address in proportion to its recent failures. Afterwards it
// lets one trial through at a time, so that an instance that still hangs delays few requests.
type balancer struct {
	position atomic.Uint64
	mu       sync.Mutex
	picks    uint64
	failed   map[hostPort]failureHistory
	pruned   time.Time // when old failures were last forgotten
	scans    [2]scan   // the latest of the preferred instances, and of all
}

// A scan has the instances of a pool that were not avoided. No other becomes available until a count of picks
// or a time has passed, or a failed instance succeeds.
type scan struct {
	of, available *pool
	lastPick      uint64
	until         time.Time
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

// next advances by the golden ratio of the total weight, which spreads any run of picks evenly.
func (b *balancer) next(p *pool) *Instance {
	point, _ := bits.Mul64(b.position.Add(0x9e3779b97f4a7c15), p.weight())
	return p.at(point)
}

func (b *balancer) pick(t targets, reportsResult bool) *Instance {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.picks++
	in := b.nextAvailable(t.preferred, &b.scans[0])
	if in == nil {
		in = b.nextAvailable(t.all, &b.scans[1])
	}
	if in == nil { // all are avoided
		in = b.next(t.all)
	}
	if h := b.failed[keyOf(in)]; h.outcomes&1 != 0 && reportsResult {
		b.failed[keyOf(in)] = failureHistory{h.outcomes, time.Now(), b.picks}
	}
	return in
}

// nextAvailable returns an instance that is not avoided. Without one it returns nil, and does not advance.
func (b *balancer) nextAvailable(p *pool, last *scan) *Instance {
	if p == nil {
		return nil
	}
	start := b.position.Load()
	// Skipping picks keeps the others' shares. The scan is for when most are avoided.
	for i := 0; i <= 16; i++ {
		if in := b.next(p); !b.avoids(in, p) {
			return in
		}
	}
	if last.of != p || b.picks > last.lastPick || time.Now().After(last.until) {
		*last = b.scan(p)
	}
	for ; last.available != nil; *last = b.scan(p) {
		if in := b.next(last.available); !b.avoids(in, p) { // it may have failed since the scan
			return in
		}
	}
	b.position.Store(start)
	return nil
}

func (b *balancer) scan(p *pool) scan {
	s := scan{of: p, lastPick: math.MaxUint64, until: time.Now().Add(avoidMax)}
	s.available = newPool(filter(p.instances(), func(in *Instance) bool {
		if !b.avoids(in, p) {
			return true
		}
		lastPick, until := b.failed[keyOf(in)].pause(p)
		if lastPick < s.lastPick {
			s.lastPick = lastPick
		}
		if until.Before(s.until) {
			s.until = until
		}
		return false
	}))
	return s
}

// pause applies the rule of docs/reference/clients.md, "Failing instances", to a choice from a pool.
func (h failureHistory) pause(p *pool) (lastPick uint64, until time.Time) {
	return h.pick + 1<<(3*bits.OnesCount16(h.outcomes)) + uint64(p.size()), h.since.Add(avoidMax)
}

func (b *balancer) avoids(in *Instance, p *pool) bool {
	h := b.failed[keyOf(in)]
	if h.outcomes&1 == 0 {
		return false
	}
	lastPick, until := h.pause(p)
	return b.picks <= lastPick && time.Until(until) >= 0
}

// report takes the result of an attempt. A caller that cancels says nothing about the instance.
func (b *balancer) report(ctx context.Context, in *Instance, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		h := b.failed[keyOf(in)]
		if h.outcomes&1 != 0 {
			b.scans = [2]scan{}
		}
		if h.outcomes <<= 1; h.outcomes == 0 {
			delete(b.failed, keyOf(in))
		} else {
			b.failed[keyOf(in)] = h
		}
	} else if ctx.Err() != context.Canceled {
		b.forgetOldFailures()
		b.failed[keyOf(in)] = failureHistory{b.failed[keyOf(in)].outcomes<<1 | 1, time.Now(), b.picks}
	}
}

// forgetOldFailures works at most once a second, so that a failure does not cost a visit to all the others.
func (b *balancer) forgetOldFailures() {
	if time.Since(b.pruned) < time.Second {
		return
	}
	recent := map[hostPort]failureHistory{}
	for address, h := range b.failed {
		if time.Since(h.since) <= forgetAfter {
			recent[address] = h
		}
	}
	b.failed, b.pruned = recent, time.Now()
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
	if v.value.all == nil {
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
		if err == nil || !mayRepeat || t.all.size() == 1 || contextError(ctx) != nil {
			return err
		}
		t = t.with(in.ID, nil)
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
