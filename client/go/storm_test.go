package synod

import (
	"context"
	"testing"
	"time"
)

func TestAnOverloadedClientPollsLessOften(t *testing.T) {
	const ms = time.Millisecond
	for _, row := range []struct{ late, safe, want time.Duration }{
		{0, 0, 100 * ms}, {10 * ms, time.Minute, 100 * ms}, {100 * ms, -time.Hour, 400 * ms}, {time.Second, time.Minute, time.Second},
		{time.Second, 8 * time.Second, 500 * ms}, {time.Second, 900 * ms, 100 * ms},
	} {
		if got := pollInterval(0, row.late, row.safe); got != row.want {
			t.Errorf("%+v: got %v", row, got)
		}
	}
}

func TestAHandshakeWaitsUntilAnotherHasEndedOrIsOverdue(t *testing.T) {
	queue := make(handshakeQueue, 2)
	enter := func(wait, hold time.Duration) (leave func(), isAdmitted bool) {
		ctx, cancel := context.WithTimeout(context.Background(), wait)
		defer cancel()
		leave, err := queue.enter(ctx, func() time.Duration { return hold })
		return leave, err == nil
	}
	leaveFirst, _ := enter(time.Minute, time.Hour)
	leaveOverdue, _ := enter(time.Minute, time.Millisecond)
	leaveThird, isAdmitted := enter(time.Minute, time.Hour)
	if !isAdmitted {
		t.Fatal("an overdue handshake keeps its place")
	}
	defer leaveThird()
	leaveOverdue()
	if _, isAdmitted = enter(10*time.Millisecond, time.Hour); isAdmitted {
		t.Fatal("three handshakes have two places")
	}
	leaveFirst()
	leaveLast, isAdmitted := enter(time.Minute, time.Hour)
	if !isAdmitted {
		t.Fatal("a finished handshake keeps its place")
	}
	leaveLast()
}

func TestOnlyAnOverloadedClientKeepsAnOverdueHandshake(t *testing.T) {
	for _, row := range []struct {
		late                  time.Duration
		endsAfter, wantChecks int // timeouts
		wantDone              bool
	}{
		{0, 2, 1, false}, {time.Second, 2, 2, true}, {time.Second, 9, 3, false},
	} {
		done, checks := make(chan struct{}), 0
		isDone := awaitHandshake(context.Background(), done, time.Millisecond, func() time.Duration {
			if checks++; checks == row.endsAfter {
				close(done)
			}
			return row.late
		})
		if isDone != row.wantDone || checks != row.wantChecks {
			t.Errorf("%+v: got %v after %d timeouts", row, isDone, checks)
		}
	}
}
