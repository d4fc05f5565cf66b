package synod

import (
	"bufio"
	"bytes"
	"context"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"example.org/synod.git/client/go/internal/wire"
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

func TestASearchNoticesGoroutinesThatWaitForTheCPU(t *testing.T) {
	var isOver atomic.Bool
	defer isOver.Store(true)
	for i := 0; i < 8*runtime.GOMAXPROCS(0); i++ {
		go func() {
			for !isOver.Load() {
				rand.Uint64()
			}
		}()
	}
	c := newClient(&settings{})
	for i := 0; c.lateness() < 5*time.Millisecond; i++ {
		if c.awaitAttempt(context.Background(), nil, time.Millisecond); i == 100 {
			t.Fatal("a second attempt would not be delayed")
		}
	}
}

func TestLaterFramesDoNotOverwriteTheDataOfAnEvent(t *testing.T) {
	c := busyClient()
	var input []byte
	var want, got [][]byte
	c.conn.streams[1].onEvent = func(event Event, _ int) { got = append(got, event.Changes[0].Data) }
	for i, size := range []int{900, 900, 20, 10, 20, 800, 5} {
		want = append(want, bytes.Repeat([]byte{byte(i)}, size))
		change := wire.Array(8).Uint(9).Uint(0).Str("/a").Uint(2).Uint(0).Uint(0).Uint(0).Bin(want[i])
		input = wire.AppendFrame(input, wire.Event, wire.Array(5).Uint(1).Uint(eventChanges).Uint(9).Bool(false).Array(1), change)
	}
	c.conn.input = bufio.NewReader(bytes.NewReader(input))
	if c.runReader(c.conn); !bytes.Equal(bytes.Join(got, nil), bytes.Join(want, nil)) {
		t.Error(got)
	}
}
