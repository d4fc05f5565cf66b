package synod_test

import (
	"io"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
	"example.org/synod.git/client/go/internal/wire"
)

// A link passes bytes, also those of TLS.
type link struct {
	address string
	pause   atomic.Int64  // after each 8 KiB from the member
	clients chan net.Conn // the accepted connections
}

func newLink(t *testing.T, target string) *link {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { listener.Close() })
	l := &link{address: listener.Addr().String(), clients: make(chan net.Conn, 100)}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			l.clients <- client
			go l.forward(client, must(net.Dial("tcp", target)))
		}
	}()
	return l
}

func (l *link) forward(client, member net.Conn) {
	defer client.Close()
	go func() { io.Copy(member, client); member.Close() }()
	for buffer := make([]byte, 8<<10); ; time.Sleep(time.Duration(l.pause.Load())) {
		n, err := member.Read(buffer)
		if client.Write(buffer[:n]); err != nil {
			return
		}
	}
}

func TestAClientThatReceivesALargeStateKeepsItsMember(t *testing.T) {
	other, path := setUp(t)
	must(other.Put(ctx, path, make([]byte, 1_000_000)))
	link := newLink(t, member.Endpoint())
	c := dial(t, synod.Config{Endpoints: []string{link.address}})
	must(c.Session(ctx))
	changes := changesOf(t, c)
	link.pause.Store(int64(50 * time.Millisecond)) // one frame takes 6 s
	watch := must(c.Watch(ctx, path, synod.WithInitialState()))
	must(c.Put(ctx, path+"-behind", nil))
	equal(t, len(must(watch.Next(ctx)).Nodes), 1)
	equal(t, len(changes), 0)
}

func TestEventsDoNotExcuseAMemberThatAnswersOnlyPings(t *testing.T) {
	other, path := setUp(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	must(c.Watch(ctx, path))
	changes := changesOf(t, c)
	relay.filter(func(f *frame) bool { return f.kind != wire.Response })
	read := async(func() error { return errOf(c.Get(ctx, "/")) })
	writes := 0
	eventually(t, func() bool {
		writes++
		must(other.Put(ctx, path, []byte(strconv.Itoa(writes))))
		return len(changes) > 0
	})
	relay.heal()
	is(t, receive(t, read), nil)
}
