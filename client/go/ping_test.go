package synod

import (
	"testing"
	"time"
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
	if c.checkConnection(uptime()); !c.conn.needsSuccessor() {
		t.Fatal("no search")
	}
	if c.problem() != nil {
		t.Skip("the machine has paused for a second")
	}
	c.conn.meter.arrived.Store(int64(time.Since(processStart) + time.Hour))
	if c.conn.needsSuccessor() {
		t.Error("another member can still win")
	}
	if c.checkConnection(uptime()); c.conn.search != nil && c.conn.stall == nil {
		t.Error("the search goes on")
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
