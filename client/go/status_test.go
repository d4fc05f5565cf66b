package synod_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
	"example.org/synod.git/client/go/internal/wire"
)

type logLines chan string

func logInto(config *synod.Config) logLines {
	lines := make(logLines, 1000)
	config.Logf = func(format string, args ...any) { lines <- fmt.Sprintf(format, args...) }
	return lines
}

func (lines logLines) await(t *testing.T, text string) {
	t.Helper()
	for !strings.Contains(receive(t, lines), text) {
	}
}

// changesOf returns the changes that follow the first, which says that the client is connected.
func changesOf(t *testing.T, c *synod.Client) <-chan synod.StatusKind {
	changes := make(chan synod.StatusKind, 1000)
	t.Cleanup(c.OnStatusChange(func(change synod.StatusChange) {
		if (change.Err == nil) != (change.Kind == synod.Connected) {
			t.Errorf("%s has the reason %v", change.Kind, change.Err)
		}
		changes <- change.Kind
	}))
	equal(t, receive(t, changes), synod.Connected)
	return changes
}

func TestStatusChangesArriveInOrderBesideBlockedCallbacks(t *testing.T) {
	t.Parallel()
	address, relay := newRelay(t, member.Endpoint())
	blocked := make(chan struct{})
	defer close(blocked)
	c := dial(t, synod.Config{Endpoints: []string{address}, Logf: func(string, ...any) { <-blocked }})
	c.OnStatusChange(func(synod.StatusChange) { <-blocked })
	session, changes := must(c.Session(ctx)), changesOf(t, c)
	for _, interrupt := range []func(){relay.heal, relay.cut} { // a closed connection, and a silent one
		interrupt()
		equal(t, receive(t, changes), synod.Disconnected)
		relay.filter(nil)
		equal(t, receive(t, changes), synod.Connected)
	}
	command(t, "session", "end", strconv.FormatUint(session.ID(), 10))
	for receive(t, changes) != synod.SessionEnded {
	}
}

func TestCloseAndCancelEndTheNotifications(t *testing.T) {
	t.Parallel()
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	canceled := make(chan synod.StatusChange, 100)
	cancel := c.OnStatusChange(func(change synod.StatusChange) { canceled <- change })
	receive(t, canceled)
	cancel()
	changes := changesOf(t, c)
	relay.heal()
	equal(t, []synod.StatusKind{receive(t, changes), receive(t, changes)}, []synod.StatusKind{synod.Disconnected, synod.Connected})
	must(c.Session(ctx))
	is(t, c.Close(), nil)
	<-briefly(t).Done()
	equal(t, len(changes)+len(canceled), 0)
}

func TestStatusSaysThatTheSessionIsNotRenewed(t *testing.T) {
	t.Parallel()
	c, relay := dialRelay(t, member.Endpoint(), 2*time.Second)
	must(c.Session(ctx))
	relay.filter(func(f *frame) bool { return f.kind != wire.Alive })
	eventually(t, func() bool {
		_, _ = c.Put(briefly(t), "/unrenewed", nil) // opens a session if the last one has expired
		return errors.Is(c.Status().Err, synod.ErrNotRenewed)
	})
	relay.heal()
	eventually(t, func() bool { return c.Status().Err == nil })
}
