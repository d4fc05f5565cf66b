package synod_test

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
	"example.org/synod.git/client/go/internal/wire"
)

// listenSilently accepts connections and reads nothing, like the kernel of a frozen member.
func listenSilently(t *testing.T, address string) (string, <-chan net.Conn) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { listener.Close() })
	accepted := make(chan net.Conn, 1000)
	go func() {
		for socket, err := listener.Accept(); err == nil; socket, err = listener.Accept() {
			defer socket.Close()
			accepted <- socket
		}
	}()
	return listener.Addr().String(), accepted
}

func splice(client net.Conn, address string) {
	member := must(net.Dial("tcp", address))
	go func() { io.Copy(member, client); member.Close() }()
	go func() { io.Copy(client, member); client.Close() }()
}

func TestNameWithAFrozenMember(t *testing.T) {
	t.Parallel()
	_, port, _ := net.SplitHostPort(member.Endpoint())
	_, frozen := listenSilently(t, "127.0.0.2:"+port)
	config := synod.Config{Endpoints: []string{"members.test:" + port}}
	c := must(synod.DialWithLookup(ctx, config, func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.2", "127.0.0.1"}, nil
	}))
	defer c.Close()
	receive(t, frozen)
	must(c.Put(ctx, newPath(), nil))
}

// A slow machine only adds to the time between attempts.
func TestBalancerWithBusyAndFrozenMembers(t *testing.T) {
	s := setUpSecured(t)
	concurrently(3, func(responsive int) {
		address, accepted := listenSilently(t, "127.0.0.1:0")
		config, began := s.as("admin"), time.Now()
		config.Endpoints = []string{address}
		client := async(func() *synod.Client { return dial(t, config) })
		attempts := []net.Conn{receive(t, accepted), receive(t, accepted), receive(t, accepted)}
		if time.Since(began) < 3*time.Second {
			t.Error("three attempts in less than 3 s")
		}
		splice(attempts[responsive], s.endpoints[0])
		must(awaitResult(t, client, accepted, s.endpoints[0]).Put(ctx, newPath(), nil))
	})
}

// awaitResult connects further attempts to address until there is a result.
func awaitResult[T any](t *testing.T, result <-chan T, accepted <-chan net.Conn, address string) T {
	for timeout := time.After(waitLimit); ; {
		select {
		case value := <-result:
			return value
		case attempt := <-accepted:
			splice(attempt, address)
		case <-timeout:
			t.Fatal("nothing arrived")
		}
	}
}

// The member's responses are held back until the client has dialed again.
func TestBusyMemberKeepsItsConnectionUntilAnotherResponds(t *testing.T) {
	t.Parallel()
	for _, isFrozen := range []bool{false, true} {
		address, accepted := listenSilently(t, "127.0.0.1:0")
		behind, relay := newRelay(t, member.Endpoint())
		client := async(func() *synod.Client { return dial(t, synod.Config{Endpoints: []string{address}}) })
		c, path := awaitResult(t, client, accepted, behind), newPath()
		var held []*frame
		relay.filter(func(f *frame) bool {
			if f.kind == wire.Response {
				held = append(held, f)
			}
			return f.kind != wire.Response
		})
		result := async(func() error { return errOf(c.Put(ctx, path, nil)) })
		eventually(t, func() bool { return c.Status().Err != nil && len(accepted) > 0 })
		relay.filter(nil)
		if !isFrozen {
			for _, f := range held {
				f.client.Write(wire.AppendFrame(nil, f.kind, f.body))
			}
			eventually(t, func() bool { return c.Status().Err == nil })
			spare := receive(t, accepted)
			spare.SetDeadline(time.Now().Add(waitLimit))
			must(io.ReadAll(spare)) // the client closes it
		}
		is(t, awaitResult(t, result, accepted, behind), nil)
		equal(t, must(c.Get(ctx, path)).Version, 0)
	}
}

func TestMembersWithoutALeaderAreUsedLast(t *testing.T) {
	t.Parallel()
	for _, leaderless := range []int{1, 1000} {
		pongs, isBad := 0, map[net.Conn]bool{}
		var hasUsedBad atomic.Bool
		address, relay := newRelay(t, member.Endpoint())
		relay.filter(func(f *frame) bool {
			if f.kind == wire.Pong && (isBad[f.client] || pongs < leaderless) {
				pongs++
				isBad[f.client], f.body = true, wire.Array(2).Uint(1).Uint(30000)
			}
			if f.op == opGet && isBad[f.client] {
				hasUsedBad.Store(true)
			}
			return true
		})
		must(dial(t, synod.Config{Endpoints: []string{address}}).Get(ctx, "/", synod.Local()))
		equal(t, hasUsedBad.Load(), leaderless == 1000)
	}
}
