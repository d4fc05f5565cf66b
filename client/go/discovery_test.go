package synod_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
)

// resolves waits for these IDs. A question mark follows that of a silent instance.
func resolves(t *testing.T, r *synod.Resolver, want string) {
	t.Helper()
	for {
		changed, got := r.Changed(), ""
		for _, in := range r.Instances() {
			got += in.ID + map[bool]string{true: "?"}[in.Silent]
		}
		if got == want {
			return
		}
		receive(t, changed)
	}
}

func TestRegistrationLifecycle(t *testing.T) {
	c, path := setUp(t)
	service := path[1:]
	blue := must(c.NewResolver(ctx, service, synod.WithTag("blue")))
	is(t, errOf(blue.Pick()), synod.ErrNoInstance)
	r := must(c.Register(ctx, service, synod.Instance{Address: "0.0.0.0", Port: 80}))
	is(t, errOf(c.Register(ctx, service, synod.Instance{Address: "::", Port: 80})), synod.ErrExists)
	is(t, errOf(c.Register(ctx, service, synod.Instance{})), synod.ErrBadArgument)
	is(t, errOf(c.Register(ctx, "a/b", synod.Instance{Port: 80})), synod.ErrBadPath)
	is(t, r.Update(ctx, func(in *synod.Instance) { in.Address = "0.0.0.0" }), synod.ErrBadArgument)
	is(t, r.Update(ctx, func(in *synod.Instance) { in.Tags, in.Metadata["a"] = []string{"blue"}, "<é>" }), nil)
	resolves(t, blue, "127.0.0.1-80")
	equal(t, must(blue.Pick()), r.Instance())
	is(t, r.Drain(ctx), nil)
	resolves(t, blue, "")
	is(t, r.Deregister(ctx), nil)
	is(t, r.Deregister(ctx), nil)
	equal(t, children(c, "/services"+path), 0)
}

func TestRegistrationsReturnButUndoNothing(t *testing.T) {
	other, path := setUp(t)
	service := path[1:]
	c, relay := dialRelay(t, member.Endpoint(), 3*time.Second)
	// No other test may use this port: its registration would drop the silent instances.
	register := func(c *synod.Client, id string) *synod.Registration {
		return must(c.Register(ctx, service, synod.Instance{ID: id, Port: 7001}))
	}
	drained, replaced, _, _ := register(c, "a"), register(c, "b"), register(c, "c"), register(c, "d")
	resolver, cutOff := must(other.NewResolver(ctx, service)), must(c.NewResolver(ctx, service))
	relay.cut()
	command(t, "service", "drain", service, "a")
	resolves(t, resolver, "b?c?d?")
	eventually(t, func() bool { return cutOff.Err() != nil })
	equal(t, len(cutOff.Instances()), 4)
	command(t, "service", "brake", service, "50")
	successor := must(other.Register(ctx, service, synod.Instance{ID: "b", Port: 7002}))
	resolves(t, resolver, "bc?d?")

	relay.heal()
	receive(t, drained.Drained())
	receive(t, replaced.Done())
	is(t, replaced.Err(), synod.ErrTakenOver)
	is(t, replaced.Deregister(ctx), nil)
	is(t, drained.Update(ctx, func(in *synod.Instance) { in.Weight = 5 }), nil)
	must(other.Delete(ctx, "/services"+path+"/b"))
	receive(t, successor.Done())
	is(t, successor.Err(), synod.ErrRemoved)
	resolves(t, cutOff, "cd")
}

func TestUndrainReturnsARunningInstanceToService(t *testing.T) {
	c, path := setUp(t)
	service := path[1:]
	r, resolver := must(c.Register(ctx, service, synod.Instance{ID: "a", Port: 80})), must(c.NewResolver(ctx, service))
	for _, health := range []synod.Health{synod.Warning, synod.Passing} {
		command(t, "service", "drain", service, "a", "--reason", "upgrade")
		receive(t, r.Drained())
		is(t, r.Update(ctx, func(in *synod.Instance) { in.Health = health }), nil)
		resolves(t, resolver, "")
		command(t, "service", "undrain", service, "a")
		is(t, r.Update(ctx, func(in *synod.Instance) { in.Weight++ }), nil)
		resolves(t, resolver, "a")
		equal(t, r.Instance().Health, health)
	}
	is(t, r.Drain(ctx), nil)
	equal(t, strings.Contains(string(must(c.Get(ctx, "/services"+path+"/a")).Data), "undrained_state"), false)
}

func TestChecksDecideTheHealth(t *testing.T) {
	c, path := setUp(t)
	var status atomic.Int64
	status.Store(200)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(int(status.Load())) }))
	defer server.Close()
	web, tcp, stuck := synod.HTTPCheck(server.URL), synod.TCPCheck(server.Listener.Addr().String()), make(chan struct{})
	web.Interval = 100 * time.Millisecond
	deaf := synod.Check{Interval: web.Interval, Timeout: time.Second, Run: func(context.Context) error { <-stuck; return nil }}
	must(c.Register(ctx, path[1:], synod.Instance{ID: "a", Port: 80}, web, tcp, deaf))
	shows := func(text string) {
		t.Helper()
		eventually(t, func() bool { return strings.Contains(string(must(c.Get(ctx, "/services"+path+"/a")).Data), text) })
	}
	shows("no result within")
	close(stuck)
	shows(`"state":"passing"`)
	status.Store(429)
	shows(`"state":"warning"`)
	status.Store(503)
	shows("HTTP 503")
	equal(t, strings.Contains(command(t, "--json", "service", "show", path[1:]), "HTTP 503"), true)
}

func TestBackgroundObjectsCompleteThemselvesOnceConnected(t *testing.T) {
	_, path := setUp(t)
	address, relay := newRelay(t, member.Endpoint())
	relay.cut()
	c := must(synod.NewClient(synod.Config{Endpoints: []string{address}}))
	defer c.Close()
	is(t, errOf(c.Register(ctx, path[1:], synod.Instance{}, synod.InBackground())), synod.ErrBadArgument)
	r := must(c.Register(ctx, path[1:], synod.Instance{Port: 80}, synod.InBackground()))
	resolver, watch := must(c.NewResolver(ctx, path[1:], synod.InBackground())), must(c.Watch(ctx, path, synod.InBackground()))
	is(t, r.Update(briefly(t), func(in *synod.Instance) { in.Weight = 7 }), synod.ErrTimeout)
	is(t, errOf(r.State()), synod.ErrNoQuorum)
	is(t, resolver.Wait(briefly(t)), synod.ErrNoInstance)
	relay.heal()
	resolves(t, resolver, "127.0.0.1-80")
	equal(t, must(resolver.Pick()).Weight, 7)
	equal(t, must(watch.Next(ctx)).IsState, true)
}

func TestANewInstanceIsRegisteredWithoutARead(t *testing.T) {
	_, path := setUp(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	var reads atomic.Int64
	relay.filter(func(f *frame) bool {
		if f.op == opGet {
			reads.Add(1)
		}
		return true
	})
	r := must(c.Register(ctx, path[1:], synod.Instance{Address: "a", Port: 80}))
	is(t, r.Update(ctx, func(*synod.Instance) {}), nil)
	equal(t, reads.Load(), 0)
}

func TestAShortDeadlineIsNotABadArgument(t *testing.T) {
	c, path := setUp(t)
	for i := range 1000 {
		short, cancel := context.WithTimeout(ctx, time.Duration(i)*time.Microsecond)
		r, err := c.Register(short, path[1:], synod.Instance{Port: 80})
		if cancel(); err == nil {
			is(t, r.Deregister(ctx), nil)
			return
		}
		is(t, err, context.DeadlineExceeded)
	}
}

func TestADrainedHostDoesNotMakeItsInstancesWriteInALoop(t *testing.T) {
	c, path := setUp(t)
	r := must(c.Register(ctx, path[1:], synod.Instance{ID: "a", Address: "192.0.2.77", Port: 80}))
	resolver := must(c.NewResolver(ctx, path[1:]))
	command(t, "host", "drain", "192.0.2.77")
	resolves(t, resolver, "")
	before := must(c.Get(ctx, "/services"+path+"/a")).Version
	is(t, r.Update(ctx, func(*synod.Instance) {}), nil)
	equal(t, must(c.Get(ctx, "/services"+path+"/a")).Version, before)
	command(t, "host", "undrain", "192.0.2.77")
	resolves(t, resolver, "a")
}

func TestChecksThatCannotPassAreRefused(t *testing.T) {
	c, path := setUp(t)
	for _, check := range []synod.Check{
		{}, synod.HTTPCheck("127.0.0.1:1/health"), synod.HTTPCheck("localhost:1"), synod.HTTPCheck("/health"),
		synod.TCPCheck("localhost"), synod.TCPCheck("tcp://localhost:1"),
	} {
		is(t, errOf(c.Register(ctx, path[1:], synod.Instance{Port: 80}, check)), synod.ErrBadArgument)
	}
}

func TestFailedCheckIsLogged(t *testing.T) {
	t.Parallel()
	var isLogged atomic.Bool
	config := member.Config()
	config.Logf = func(format string, args ...any) {
		isLogged.CompareAndSwap(false, strings.Contains(fmt.Sprintf(format, args...), "check-1 is critical: EOF"))
	}
	check := synod.Check{Run: func(context.Context) error { return io.EOF }}
	c, path := dial(t, config), newPath()
	must(c.Register(ctx, path[1:], synod.Instance{ID: "a", Port: 80}, check))
	eventually(t, isLogged.Load)
	eventually(t, func() bool {
		return strings.Contains(string(must(c.Get(ctx, "/services"+path+"/a")).Data), `"output":"the check function failed"`)
	})
}
