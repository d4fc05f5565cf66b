package synod

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

func TestKeepalivesReplacePingsUnlessTheMemberHasNoLeader(t *testing.T) {
	const renewed = time.Second
	for away, due := range map[time.Duration]time.Duration{0: renewed + 3500*time.Millisecond, 1: 2 * time.Second} {
		if conn := (&conn{away: away, probed: renewed}); conn.isPingDue(due-1, time.Second) || !conn.isPingDue(due, time.Second) {
			t.Errorf("away for %v: the PING is not first due after %v", away, due)
		}
	}
}

// silentFor returns a client whose member has sent nothing since a request and a PING, that long ago.
func silentFor(d time.Duration) *Client {
	c := busyClient()
	c.settings.SessionTimeout = 10 * time.Second
	c.conn.unanswered.since, c.conn.unponged.since = time.Now().Add(-d), time.Now().Add(-d)
	c.conn.meter.arrived.Store(int64(time.Since(processStart) - d))
	return c
}

func TestASilenceStartsAQuietSearchThatAnyInputEnds(t *testing.T) {
	c := silentFor(1300 * time.Millisecond)
	if c.checkConnection(uptime(), 0); !c.conn.needsSuccessor() {
		t.Fatal("no search")
	}
	if c.problem() != nil {
		t.Skip("the machine has paused for a second")
	}
	c.conn.meter.arrived.Store(int64(time.Since(processStart) + time.Hour))
	if c.conn.needsSuccessor() {
		t.Error("another member can still win")
	}
	if c.checkConnection(uptime(), 0); c.conn.search != nil && c.conn.stall == nil {
		t.Error("the search goes on")
	}
}

func TestOnlyARequestOnASettledConnectionDialsAfterTheTimeOfAnElection(t *testing.T) {
	const early, full = 400 * time.Millisecond, 1250 * time.Millisecond
	upload := func(c *Client) { c.conn.sendCall(&call{body: make([]byte, 100_000)}) }
	respond := func(c *Client) { c.onResponse(response{xid: c.conn.lastXID}) }
	for name, test := range map[string]struct {
		change func(*Client)
		want   time.Duration
	}{
		"a request":         {func(*Client) {}, early},
		"a keepalive":       {func(c *Client) { clear(c.conn.inFlight) }, full},
		"a new connection":  {func(c *Client) { c.conn.age.restart() }, full},
		"an upload":         {upload, full},
		"an earlier upload": {func(c *Client) { upload(c); c.conn.onAnswer(c.conn.lastXID) }, early},
		"a download":        {func(c *Client) { c.conn.meter.isPartial.Store(true) }, full},
		"a busy process":    {func(c *Client) { c.late = 50 * time.Millisecond }, early + 512*time.Millisecond},
		"a recent move":     {func(c *Client) { c.route.slowDown() }, 2 * early},
		"a distant member": {func(c *Client) {
			c.conn.sendCall(&call{done: make(chan struct{})})
			time.Sleep(200 * time.Millisecond)
			respond(c)
		}, 2 * early},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newClient(&settings{SessionTimeout: 10 * time.Second})
			defer c.cancel()
			c.conn = &conn{inFlight: map[uint64]*call{}}
			c.conn.age.start()
			time.Sleep(2 * time.Second)
			c.conn.sendCall(&call{})
			test.change(c)
			if _, delay := c.dialDelays(uptime()); delay != test.want {
				t.Errorf("%s: dials after %v, want %v", name, delay, test.want)
			}
		})
	}
}

func TestARequestEndsTheLongPauseOfAnIdleClient(t *testing.T) {
	c := newClient(&settings{})
	socket, other := net.Pipe()
	defer other.Close()
	c.conn = &conn{output: socket, inFlight: map[uint64]*call{}}
	c.wake.start(time.Hour, func() {})
	c.locked(func() { c.submit(&call{op: opGet}) })
	if pause := time.Until(c.wake.due); pause > electionDelay/2 {
		t.Errorf("the next poll is in %v", pause)
	}
}

func TestAMoveToAMemberInAnElectionIsNoOutage(t *testing.T) {
	c := silentFor(0)
	cache := &stream{client: c, isCopy: true}
	c.streams[cache] = true
	c.beginSearch(errSilent)
	socket, _ := net.Pipe()
	c.adopt(&conn{socket: socket, isWriting: true, away: 300 * time.Millisecond})
	problem := c.problem()
	_ = c.onFrame(wire.Pong, wire.Array(1).Uint(1))
	if problem != nil || cache.currentAt == unconfirmed || c.Statistics().Reconnections != 0 {
		t.Error(problem, cache.currentAt, c.Statistics())
	}
}

func TestOnlyEarlierRequestsExcuseALateKeepalive(t *testing.T) {
	for xid, isExcused := range map[uint64]bool{7: true, 8: false} {
		conn := &conn{lastXID: 7}
		conn.awaitRenewal()
		conn.unrenewed.since = time.Now().Add(-time.Hour)
		conn.lastXID++
		conn.awaitRenewal()
		if conn.onAnswer(xid); conn.unrenewed.exceeds(time.Hour) == isExcused {
			t.Errorf("request %d: excused is not %v", xid, isExcused)
		}
	}
}

func TestPollsEndAtTenthsOfASecondOnTheWallClock(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_030)
	for pause, want := range map[time.Duration]time.Duration{100: 70, 169: 70, 170: 170, 500: 470} {
		if got := alignPause(pause*time.Millisecond, now); got != want*time.Millisecond {
			t.Errorf("a pause of %d ms becomes %v", pause, got)
		}
	}
}
