package synodgrpc

import (
	"math/rand"
	"sync/atomic"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/resolver"
)

// Balancer names this package's balancer in a service config. It uses the ready connections to the
// target's preferred zone in turn, or all ready connections if there are none.
const Balancer = "synod"

func init() {
	balancer.Register(base.NewBalancerBuilder(Balancer, pickerBuilder{}, base.Config{HealthCheck: true}))
}

type preferredKey struct{}

// newAddress does not use BalancerAttributes, because package base ignores their changes.
func newAddress(hostPort string, isPreferred bool) resolver.Address {
	return resolver.Address{Addr: hostPort, Attributes: attributes.New(preferredKey{}, isPreferred)}
}

type pickerBuilder struct{}

func (pickerBuilder) Build(info base.PickerBuildInfo) balancer.Picker {
	var ready, preferred []balancer.SubConn
	for conn, about := range info.ReadySCs {
		if ready = append(ready, conn); about.Address.Attributes.Value(preferredKey{}) == true {
			preferred = append(preferred, conn)
		}
	}
	if ready == nil {
		return base.NewErrPicker(balancer.ErrNoSubConnAvailable)
	}
	p := &picker{conns: ready}
	if preferred != nil {
		p.conns = preferred
	}
	p.position.Store(uint64(rand.Uint32()))
	return p
}

type picker struct {
	conns    []balancer.SubConn
	position atomic.Uint64
}

func (p *picker) Pick(balancer.PickInfo) (balancer.PickResult, error) {
	return balancer.PickResult{SubConn: p.conns[p.position.Add(1)%uint64(len(p.conns))]}, nil
}
