// Package synodgrpc lets gRPC clients find the instances of a service in Synod.
//
//	conn, err := synodgrpc.NewClient(client, "orders", grpc.WithTransportCredentials(creds))
//
// The connection follows the service's usable instances, and keeps them while the ensemble is
// unavailable. Calls in progress on an instance that is drained or removed can finish. With TLS, the
// certificates must be valid for the service's name. The weights of instances are not used.
package synodgrpc

import (
	"context"
	"errors"
	"fmt"
	"time"

	synod "example.org/synod.git/client/go"
	"google.golang.org/grpc"
	"google.golang.org/grpc/resolver"
)

// Scheme begins a target, as in synod:///orders or synod:///orders?tag=blue&prefer_zone=east.
const Scheme = "synod"

const retryPause = time.Second

// NewClient returns a connection that spreads its calls over the instances of a service in turn. The
// name may end in a query with tag=TAG and prefer_zone=ZONE. It begins to load the instances and to
// connect, but waits for neither.
//
// An option [grpc.WithDefaultServiceConfig] replaces the default, and must then name [Balancer] or another.
// The connection never goes idle, because gRPC would then discard the instances that it needs in an outage.
func NewClient(client *synod.Client, service string, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	defaults := []grpc.DialOption{
		grpc.WithResolvers(NewBuilder(client)),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"` + Balancer + `": {}}]}`),
		grpc.WithIdleTimeout(0),
	}
	conn, err := grpc.NewClient(Scheme+":///"+service, append(defaults, options...)...)
	if err == nil {
		conn.Connect()
	}
	return conn, err
}

// NewBuilder returns a builder for [grpc.WithResolvers] or [resolver.Register]. The options, such as
// [synod.WithFilter], select the instances of all its targets; only a target can prefer a zone.
// Without a service config, gRPC uses only one instance. Use the defaults of [NewClient] with it.
func NewBuilder(client *synod.Client, options ...synod.ResolverOption) resolver.Builder {
	return builder{client, options}
}

type builder struct {
	client  *synod.Client
	options []synod.ResolverOption
}

func (builder) Scheme() string { return Scheme }

func (b builder) Build(target resolver.Target, conn resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	query := target.URL.Query()
	options := append([]synod.ResolverOption{}, b.options...)
	for _, tag := range query["tag"] {
		options = append(options, synod.WithTag(tag))
	}
	zone := query.Get("prefer_zone")
	query.Del("prefer_zone")
	if query.Del("tag"); len(query) > 0 || target.URL.Host != "" {
		return nil, fmt.Errorf("synodgrpc: invalid target %s: expected synod:///SERVICE, optionally with ?tag=TAG&prefer_zone=ZONE", &target.URL)
	}
	ctx, cancel := context.WithCancel(context.Background())
	f := &follower{conn: conn, zone: zone, cancel: cancel, done: make(chan struct{})}
	go f.run(ctx, func() (*synod.Resolver, error) { return b.client.NewResolver(ctx, target.Endpoint(), options...) })
	return f, nil
}

// A follower passes each change of a service on to one connection.
type follower struct {
	conn   resolver.ClientConn
	zone   string // the preferred one, or ""
	cancel context.CancelFunc
	done   chan struct{}
}

func (f *follower) run(ctx context.Context, load func() (*synod.Resolver, error)) {
	defer close(f.done)
	service, err := load()
	for ; err != nil; service, err = load() {
		if ctx.Err() != nil {
			return
		}
		if f.conn.ReportError(err); errors.Is(err, synod.ErrClosed) || errors.Is(err, synod.ErrBadPath) {
			return
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
		}
	}
	defer service.Close()
	for ctx.Err() == nil {
		changed := service.Changed()
		if err := f.update(service); errors.Is(err, synod.ErrClosed) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// update returns why there is no instance, or nil.
func (f *follower) update(service *synod.Resolver) error {
	var addresses []resolver.Address
	for _, in := range service.Instances() {
		addresses = append(addresses, newAddress(in.HostPort(), f.zone != "" && in.Zone == f.zone))
	}
	// The balancer returns an error for an empty list, but still drops its connections.
	_ = f.conn.UpdateState(resolver.State{Addresses: addresses})
	if addresses != nil {
		return nil
	}
	_, err := service.Pick()
	if err != nil {
		f.conn.ReportError(err)
	}
	return err
}

// ResolveNow does nothing, because changes are pushed.
func (*follower) ResolveNow(resolver.ResolveNowOptions) {}

func (f *follower) Close() {
	f.cancel()
	<-f.done
}
