package synod

import (
	"testing"
	"time"
)

func TestKeepalivesReplacePingsUnlessTheMemberNeedsCloserChecks(t *testing.T) {
	const renewed = time.Second
	for name, test := range map[string]struct {
		conn   *conn
		isCopy bool
		due    time.Duration
	}{
		"a watch":             {&conn{}, false, renewed + 3500*time.Millisecond},
		"a cache or resolver": {&conn{}, true, renewed + 2*time.Second},
		"no leader":           {&conn{away: 1}, false, 2 * time.Second},
		"an overdue answer":   {&conn{unanswered: stopwatch{time.Now().Add(-time.Second)}}, false, 2 * time.Second},
	} {
		test.conn.probed = renewed
		c := &Client{conn: test.conn, streams: set[*stream]{{isCopy: test.isCopy}: true}}
		if c.isPingDue(test.due-1) || !c.isPingDue(test.due) {
			t.Errorf("%s: the PING is not first due after %v", name, test.due)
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
