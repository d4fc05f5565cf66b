package synodgrpc

import (
	"math/bits"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/status"
)

// Balancer names this package's balancer in a service config. It uses the ready connections to the
// target's preferred zone in turn, or all ready connections if there are none. While there are others,
// it avoids a connection after a call has ended with Unavailable or DeadlineExceeded: briefly after a
// rare error, and for up to ten seconds after several.
const Balancer = "synod"

const avoidMax = 10 * time.Second

func init() { balancer.Register(balancerBuilder{}) }

type balancerBuilder struct{}

func (balancerBuilder) Name() string { return Balancer }

// Build gives each ClientConn its own pickerBuilder, which remembers the failures from one picker to the next.
func (balancerBuilder) Build(conn balancer.ClientConn, options balancer.BuildOptions) balancer.Balancer {
	return base.NewBalancerBuilder(Balancer, &pickerBuilder{}, base.Config{HealthCheck: true}).Build(conn, options)
}

type preferredKey struct{}

// newAddress does not use BalancerAttributes, because package base ignores their changes.
func newAddress(hostPort string, isPreferred bool) resolver.Address {
	return resolver.Address{Addr: hostPort, Attributes: attributes.New(preferredKey{}, isPreferred)}
}

// A backend is a ready connection.
type backend struct {
	conn     balancer.SubConn
	picks    *atomic.Uint64 // of the ClientConn
	mu       sync.Mutex
	outcomes uint16    // of its last calls: a set bit is a failure, and the lowest is the latest
	since    time.Time // when the latest failure ended or the latest trial began
	pick     uint64    // picks at that time
}

// claim reports whether the backend, one of count, may take a call. After a failure it admits one trial
// at a time, by the rule of docs/reference/clients.md, "Failing instances".
func (b *backend) claim(count int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.outcomes&1 == 0 {
		return true
	}
	if b.picks.Load()-b.pick <= 1<<(3*bits.OnesCount16(b.outcomes))+uint64(count) && time.Since(b.since) <= avoidMax {
		return false
	}
	b.since, b.pick = time.Now(), b.picks.Load()
	return true
}

func (b *backend) report(info balancer.DoneInfo) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch code := status.Code(info.Err); {
	case code == codes.Unavailable || code == codes.DeadlineExceeded:
		b.outcomes, b.since, b.pick = b.outcomes<<1|1, time.Now(), b.picks.Load()
	case info.BytesReceived:
		b.outcomes <<= 1
	}
}

type pickerBuilder struct {
	backends map[balancer.SubConn]*backend
	picks    atomic.Uint64
}

func (b *pickerBuilder) Build(info base.PickerBuildInfo) balancer.Picker {
	p, known := &picker{picks: &b.picks}, b.backends
	b.backends = map[balancer.SubConn]*backend{}
	for conn, about := range info.ReadySCs {
		each := known[conn]
		if each == nil {
			each = &backend{conn: conn, picks: &b.picks}
		}
		b.backends[conn] = each
		if p.all.add(each); about.Address.Attributes.Value(preferredKey{}) == true {
			p.preferred.add(each)
		}
	}
	if len(b.backends) == 0 {
		return base.NewErrPicker(balancer.ErrNoSubConnAvailable)
	}
	return p
}

// A rotation returns its backends in turn.
type rotation struct {
	backends []*backend
	position atomic.Uint64
}

func (r *rotation) add(b *backend) {
	r.backends = append(r.backends, b)
	r.position.Store(uint64(rand.Uint32()))
}

// nextAvailable returns a backend that is not avoided, or nil.
func (r *rotation) nextAvailable() *backend {
	if len(r.backends) == 0 {
		return nil
	}
	start := r.position.Add(1)
	for skipped := uint64(0); skipped < uint64(len(r.backends)); skipped++ {
		if b := r.backends[(start+skipped)%uint64(len(r.backends))]; b.claim(len(r.backends)) {
			r.position.Add(skipped) // which keeps the others' shares even
			return b
		}
	}
	return nil
}

type picker struct {
	preferred, all rotation
	picks          *atomic.Uint64
}

func (p *picker) Pick(balancer.PickInfo) (balancer.PickResult, error) {
	p.picks.Add(1)
	b := p.preferred.nextAvailable()
	if b == nil {
		b = p.all.nextAvailable()
	}
	if b == nil { // all are avoided
		b = p.all.backends[p.all.position.Load()%uint64(len(p.all.backends))]
	}
	return balancer.PickResult{SubConn: b.conn, Done: b.report}, nil
}
