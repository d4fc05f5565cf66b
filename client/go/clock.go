package synod

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

var (
	processStart = time.Now()
	processSleep sleepMeter
)

// A sleepMeter counts each jump of the wall clock ahead of the monotonic clock as suspended time.
// Setting the clock forward can therefore end a lock early. Setting it back prolongs nothing.
type sleepMeter struct {
	sync.Mutex
	lead, slept time.Duration
}

func (m *sleepMeter) adjust(monotonic, wall time.Duration) time.Duration {
	const noise = 10 * time.Millisecond // the two clocks are not read at the same instant
	if jump := wall - monotonic - m.lead; jump > noise {
		m.slept += jump
	}
	m.lead = wall - monotonic
	return monotonic + m.slept
}

func estimateUptime() time.Duration {
	processSleep.Lock()
	defer processSleep.Unlock()
	now := time.Now()
	return processSleep.adjust(now.Sub(processStart), now.Round(0).Sub(processStart))
}

// A stopwatch measures how long something has been outstanding. The zero value is stopped.
type stopwatch struct{ since time.Time }

func (s *stopwatch) stop() { s.since = time.Time{} }

// start has no effect on a running stopwatch.
func (s *stopwatch) start() {
	if s.since.IsZero() {
		s.since = time.Now()
	}
}

// restart has no effect on a stopped stopwatch.
func (s *stopwatch) restart() {
	if !s.since.IsZero() {
		s.since = time.Now()
	}
}

// discount takes d off the elapsed time, down to 0.
func (s *stopwatch) discount(d time.Duration) {
	if !s.since.IsZero() {
		s.since = s.since.Add(clamp(d, 0, time.Since(s.since)))
	}
}

// elapsed returns 0 for a stopped stopwatch.
func (s *stopwatch) elapsed() time.Duration {
	if s.since.IsZero() {
		return 0
	}
	return time.Since(s.since)
}

func (s *stopwatch) exceeds(d time.Duration) bool { return s.elapsed() > d }

// precedes reports whether s is running, and was started no later than other.
func (s *stopwatch) precedes(other stopwatch) bool {
	return !s.since.IsZero() && !s.since.After(other.since)
}

// An alarm calls a function, and needs no goroutine in between. It needs its owner's mutex.
type alarm struct {
	timer *time.Timer // nil until start
	due   time.Time   // zero from take until set
}

func (a *alarm) start(d time.Duration, f func()) {
	a.due, a.timer = time.Now().Add(d), time.AfterFunc(d, f)
}

// set asks for a call after d, unless one is due earlier.
func (a *alarm) set(d time.Duration) {
	if due := time.Now().Add(d); a.timer != nil && (a.due.IsZero() || due.Before(a.due)) {
		a.due = due
		a.timer.Reset(d)
	}
}

func (a *alarm) notify() { a.set(0) }

// take returns how late the call is. The function begins with it, and ends with set.
func (a *alarm) take() (late time.Duration) {
	late, a.due = time.Since(a.due), time.Time{}
	return late
}

// A backoff yields pauses that double from 20 ms to 1 s, with jitter.
type backoff struct{ limit time.Duration }

func (b *backoff) next() time.Duration {
	b.limit = clamp(2*b.limit, 20*time.Millisecond, time.Second)
	return b.limit - rand.N(b.limit/2)
}

func clamp(d, low, high time.Duration) time.Duration {
	if d < low {
		return low
	}
	return min(d, high)
}

// sleep waits for d or for wake, which may be nil. It returns false if ctx is done.
func sleep(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func fromMillis(ms uint64) time.Duration { return time.Duration(ms) * time.Millisecond }

// toMillis rounds up, so that no duration becomes "none". A negative one is out of every range.
func toMillis(d time.Duration) uint64 {
	const ms = uint64(time.Millisecond)
	if d == 0 {
		return 0
	}
	return (uint64(d)-1)/ms + 1
}
