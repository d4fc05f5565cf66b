package synod

import (
	"io"
	"sync/atomic"
	"time"
)

// probeDelay is how long an answer may be missing, while data arrives, before a PING tests why.
const probeDelay = 200 * time.Millisecond

// probeBytes must have arrived by then. Less delays no answer, and a PING would only add to a busy member's load.
const probeBytes = 1024

// A transferMeter notes the arrival of bytes, also within a frame.
type transferMeter struct {
	source  io.Reader
	arrived atomic.Int64 // bytes since the last poll
	ahead   int64        // bytes that have arrived while an answer was overdue
	counted time.Time    // the waiting time is accounted for up to here
}

func (m *transferMeter) Read(buffer []byte) (n int, err error) {
	if n, err = m.source.Read(buffer); n > 0 {
		m.arrived.Add(int64(n))
	}
	return n, err
}

// creditTransfer does not count the time that answers spend behind other data, such as a large state on a
// slow link. They are behind it if a PONG is too. A member that sends events and PONGs, but no answers, gets no credit.
func (c *Client) creditTransfer(now time.Duration) {
	conn, m := c.conn, &c.conn.transfer
	arrived := m.arrived.Swap(0)
	hasArrived, awaitsPong := arrived > 0, conn.lastPong < conn.lastPing
	if m.ahead += arrived; !conn.isOverdue() {
		m.ahead = 0
	}
	if hasArrived {
		conn.silent.stop()
	}
	switch {
	case awaitsPong && !hasArrived:
		return
	case awaitsPong:
		conn.unanswered.discount(time.Since(m.counted))
		conn.unrenewed.discount(time.Since(m.counted))
	case hasArrived && now-conn.pinged >= 2*probeDelay && m.ahead >= probeBytes:
		c.ping(false)
	}
	m.counted = time.Now()
}
