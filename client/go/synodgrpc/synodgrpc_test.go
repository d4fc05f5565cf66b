package synodgrpc_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http/httptest"
	"reflect"
	"runtime"
	"sort"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
	"example.org/synod.git/client/go/synodgrpc"
	"example.org/synod.git/client/go/synodtest"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const (
	waitLimit  = time.Minute
	noInstance = "code = Unavailable"
)

var (
	ctx       = context.Background()
	plainText = grpc.WithTransportCredentials(insecure.NewCredentials())
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type server struct {
	*synod.Registration
	health *health.Server
	grpc   *grpc.Server
}

// serve starts and registers a server that sends its ID in a header. The ID is also its tag and its zone.
func serve(t *testing.T, client *synod.Client, service, id string, options ...grpc.ServerOption) server {
	addID := func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		must(0, grpc.SetHeader(ctx, metadata.Pairs("id", id)))
		return handle(ctx, request)
	}
	s, checks := grpc.NewServer(append(options, grpc.UnaryInterceptor(addID))...), health.NewServer()
	healthpb.RegisterHealthServer(s, checks)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	go s.Serve(listener)
	t.Cleanup(s.Stop)
	instance := synod.Instance{ID: id, Address: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port, Tags: []string{id}, Zone: id}
	return server{must(client.Register(ctx, service, instance)), checks, s}
}

func connect(t *testing.T, client *synod.Client, service string, option grpc.DialOption) *grpc.ClientConn {
	conn := must(synodgrpc.NewClient(client, service, option))
	t.Cleanup(func() { conn.Close() })
	return conn
}

// answers makes twelve calls, and returns the IDs that have answered, or the first error.
func answers(conn *grpc.ClientConn) string {
	limited, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()
	var ids []string
	for range 12 {
		var header metadata.MD
		if _, err := healthpb.NewHealthClient(conn).Check(limited, &healthpb.HealthCheckRequest{}, grpc.Header(&header)); err != nil {
			return err.Error()
		}
		if id := header["id"][0]; !strings.Contains(strings.Join(ids, ""), id) {
			ids = append(ids, id)
		}
	}
	sort.Strings(ids)
	return "<" + strings.Join(ids, "") + ">"
}

func eventually(t *testing.T, want string, get func() string) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		if got := get(); strings.Contains(got, want) {
			return
		} else if time.Since(began) > waitLimit {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

func reaches(t *testing.T, conn *grpc.ClientConn, want string) {
	t.Helper()
	eventually(t, want, func() string { return answers(conn) })
}

func TestCallsFollowTheInstances(t *testing.T) {
	client := synodtest.Start(t).Client(t)
	conn := connect(t, client, "web", plainText)
	reaches(t, conn, noInstance)
	a := serve(t, client, "web", "a")
	reaches(t, conn, "<a>")
	stream := must(healthpb.NewHealthClient(conn).Watch(ctx, &healthpb.HealthCheckRequest{}))
	must(stream.Recv())
	b, c := serve(t, client, "web", "b"), serve(t, client, "web", "c")
	reaches(t, conn, "<abc>")
	reaches(t, connect(t, client, "web?tag=b", plainText), "<b>")

	must(0, a.Drain(ctx))
	reaches(t, conn, "<bc>")
	a.health.Shutdown()
	if response, err := stream.Recv(); response.GetStatus() != healthpb.HealthCheckResponse_NOT_SERVING {
		t.Errorf("the drain has ended a call in progress: %v", err)
	}
	must(0, b.Deregister(ctx))
	reaches(t, conn, "<c>")
	must(0, c.Deregister(ctx))
	reaches(t, conn, noInstance)
}

func TestCallsOutlastAnOutageOfTheEnsemble(t *testing.T) {
	member := synodtest.Start(t)
	config := member.Config()
	config.SessionTimeout = time.Hour
	owner := must(synod.Dial(ctx, config))
	defer owner.Close()
	config.RequestTimeout = time.Second
	client := must(synod.NewClient(config))
	defer client.Close()
	serve(t, owner, "web", "a")
	early := connect(t, client, "web", plainText)
	reaches(t, early, "<a>")

	member.Kill()
	late := connect(t, client, "web", plainText)
	reaches(t, late, "cannot reach a quorum")
	if got := answers(early); got != "<a>" {
		t.Errorf("during the outage: %s", got)
	}
	must(0, member.Restart(ctx))
	serve(t, owner, "web", "b")
	reaches(t, early, "<ab>")
	reaches(t, late, "<ab>")
}

func TestAConnectionWithoutCallsKeepsItsInstancesThroughAnOutage(t *testing.T) {
	member := synodtest.Start(t)
	client := member.Client(t)
	serve(t, client, "web", "a")
	conn := connect(t, client, "web", plainText)
	eventually(t, "READY", func() string { return conn.GetState().String() })
	member.Kill()
	if got := answers(conn); got != "<a>" {
		t.Errorf("during the outage: %s", got)
	}
	// gRPC's default is 30 minutes, and it has no getter.
	if timeout := reflect.ValueOf(conn).Elem().FieldByName("dopts").FieldByName("idleTimeout").Int(); timeout != 0 {
		t.Errorf("it goes idle after %v", time.Duration(timeout))
	}
	must(0, member.Restart(ctx))
}

func TestCallsPreferTheReadyInstancesOfAZone(t *testing.T) {
	client := synodtest.Start(t).Client(t)
	serve(t, client, "web", "b")
	serve(t, client, "web", "c")
	conn := connect(t, client, "web?prefer_zone=a", plainText)
	reaches(t, conn, "<bc>")
	a := serve(t, client, "web", "a")
	reaches(t, conn, "<a>")
	must(0, a.Update(ctx, func(in *synod.Instance) { in.Zone = "elsewhere" }))
	reaches(t, conn, "<abc>")
	must(0, a.Update(ctx, func(in *synod.Instance) { in.Zone = "a" }))
	reaches(t, conn, "<a>")
	a.grpc.Stop() // it stays registered
	reaches(t, conn, "<bc>")
}

func TestARetryLeavesTheZoneWhenItsInstanceDiesDuringTheCall(t *testing.T) {
	client := synodtest.Start(t).Client(t)
	var dying atomic.Pointer[grpc.Server]
	die := func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		if s := dying.Swap(nil); s != nil {
			go s.Stop()
			<-ctx.Done() // the connection is closed
		}
		return handle(ctx, request)
	}
	a := serve(t, client, "web", "a", grpc.ChainUnaryInterceptor(die))
	serve(t, client, "web", "b")
	conn := must(synodgrpc.NewClient(client, "web?prefer_zone=a", plainText, grpc.WithDefaultServiceConfig(`{
		"loadBalancingConfig": [{"synod": {}}],
		"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 3, "retryableStatusCodes": ["UNAVAILABLE"],
			"initialBackoff": "0.1s", "maxBackoff": "1s", "backoffMultiplier": 2}}]}`)))
	defer conn.Close()
	reaches(t, conn, "<a>")
	dying.Store(a.grpc)
	if got := answers(conn); got != "<b>" {
		t.Error(got)
	}
}

func TestAnInstanceWhoseCallHasFailedIsAvoidedAlthoughItStaysConnected(t *testing.T) {
	client := synodtest.Start(t).Client(t)
	for _, code := range []codes.Code{codes.Unavailable, codes.DeadlineExceeded} {
		var isFailing atomic.Bool
		fail := func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			if isFailing.Load() {
				return nil, status.Error(code, "injected")
			}
			return handle(ctx, request)
		}
		service := code.String()
		serve(t, client, service, "b")
		conn := connect(t, client, service+"?prefer_zone=a", plainText)
		reaches(t, conn, "<b>")
		serve(t, client, service, "a", grpc.ChainUnaryInterceptor(fail))
		reaches(t, conn, "<a>")
		isFailing.Store(true)
		reaches(t, conn, "<b>")
		if isFailing.Store(false); code == codes.Unavailable {
			reaches(t, conn, "<a>")
		}
	}
}

func TestRareErrorsEmptyNoZone(t *testing.T) {
	client := synodtest.Start(t).Client(t)
	var calls, strayed atomic.Int64
	var isOn atomic.Bool
	interceptor := func(isFar bool) grpc.ServerOption {
		return grpc.ChainUnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			if isOn.Load() && isFar {
				strayed.Add(1)
			}
			if isOn.Load() && calls.Add(1)%100 == 1 {
				return nil, status.Error(codes.DeadlineExceeded, "injected")
			}
			return handle(ctx, request)
		})
	}
	serve(t, client, "web", "a", interceptor(false))
	serve(t, client, "web", "b", interceptor(true))
	conn := connect(t, client, "web?prefer_zone=a", plainText)
	reaches(t, conn, "<a>")
	for isOn.Store(true); calls.Load() < 300; {
		answers(conn)
	}
	if strayed.Load() == 0 || strayed.Load() > 4*9 { // each error costs the zone's only instance nine calls
		t.Errorf("%d calls have left the zone", strayed.Load())
	}
}

func TestTLSVerifiesTheNameOfTheService(t *testing.T) {
	issuer := httptest.NewTLSServer(nil) // its certificate is for example.com and 127.0.0.1
	issuer.Close()
	roots := x509.NewCertPool()
	roots.AddCert(issuer.Certificate())
	client := synodtest.Start(t).Client(t)
	for service, want := range map[string]string{"example.com": "<a>", "web": "not web"} {
		serve(t, client, service, "a", grpc.Creds(credentials.NewServerTLSFromCert(&issuer.TLS.Certificates[0])))
		reaches(t, connect(t, client, service, grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{RootCAs: roots}))), want)
	}
}

func TestMistakesFailCallsWithTheirReason(t *testing.T) {
	client := synodtest.Start(t).Client(t)
	reaches(t, connect(t, client, "a/b", plainText), "the name of a service")
	reaches(t, connect(t, client, "web?zone=east", plainText), "invalid target")
	serve(t, client, "web", "a")
	conn := connect(t, client, "web", plainText)
	reaches(t, conn, "<a>")
	client.Close()
	reaches(t, conn, noInstance)
}

func TestClosingTheConnectionStopsItsResolver(t *testing.T) {
	client := synodtest.Start(t).Client(t)
	serve(t, client, "web", "a")
	serve(t, client, "web", "b")
	onlyB := synodgrpc.NewBuilder(client, synod.WithFilter(func(in synod.Instance) bool { return in.ID == "b" }))
	conn := must(grpc.NewClient("synod:///web", grpc.WithResolvers(onlyB), plainText))
	reaches(t, conn, "<b>")
	conn.Close()
	eventually(t, "stopped", func() string {
		all := make([]byte, 1<<20)
		if stacks := string(all[:runtime.Stack(all, true)]); strings.Contains(stacks, "localCopy") {
			return "a running resolver"
		}
		return "stopped"
	})
}
