package synod

import (
	"context"
	"slices"
	"sort"
	"strings"
	"time"
)

const (
	closeTimeout    = 2 * time.Second // for the ensemble's confirmation
	logFlushTimeout = time.Second
)

// Close shuts the client down, in this order:
//
//  1. It cancels the contexts of its locks and terms. Calls that wait for one fail with [ErrClosed].
//  2. It waits until the functions of [Client.WithLock] and [Client.Lead] have returned. They keep their
//     locks and can use the client meanwhile. Each gets as long as a holder that is cut off: a tenth of the
//     session timeout, from 100 ms to 5 s, plus its [WithDelay].
//  3. It ends the session, which releases the locks and claims, and deletes the instances and ephemeral nodes.
//
// If a function is still running after step 2, Close removes the instances, leaves the session to expire
// with its locks, and returns [ErrTimeout]. It also returns an error if the ensemble does not confirm
// step 3 within two seconds. Further calls wait for the first, and return nil.
//
// During a panic, an instance that an operator has drained stays, so that the next process inherits the
// drain. The session is then left to expire with its locks.
//
// On the goroutine of such a function or of a callback, Close returns nil at once, and the shutdown
// completes in the background.
func (c *Client) Close() error {
	isFirst := false
	c.closeOnce.Do(func() {
		isFirst = true
		isFailing := isPanicking()
		c.locked(func() {
			if c.stopWork(); isFailing {
				for _, r := range c.registered {
					r.keepDrain()
				}
			}
		})
		go c.runClose()
	})
	if c.callbacks.includesCaller() {
		return nil
	}
	if <-c.closed; !isFirst {
		return nil
	}
	return c.closeErr
}

// isClosing reports whether Close has been called. It does not need mu.
func (c *Client) isClosing() bool { return isClosed(c.closing) }

// stopWork tells holders to stop and contenders to withdraw. It releases nothing.
func (c *Client) stopWork() {
	close(c.closing)
	for l := range c.locks {
		l.lose(ErrClosed)
	}
	c.changed.notify()
}

func (c *Client) runClose() {
	defer close(c.closed)
	overrun := c.runAwaitWork()
	var keepsSession bool
	c.locked(func() { keepsSession = overrun != nil || len(c.leftRecords) > 0 })
	c.runDepartures(keepsSession)
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	c.awaitLateItems(ctx)
	var last *call
	var err error
	c.locked(func() { last = c.endAll(keepsSession) })
	if last != nil {
		if _, err = c.wait(ctx, last); isAny(err, ErrSessionEnded) ||
			keepsSession && isAny(err, ErrNotFound, ErrConflict, ErrDenied) { // the filler changes nothing
			err = nil
		}
	}
	c.cancel()
	c.locked(func() { c.failCalls(ErrClosed) })
	c.workers.Wait()
	if c.closeErr = opError("close", "", firstError(overrun, err)); overrun != nil {
		c.warnf("%v", c.closeErr)
	}
	c.logs.flush(logFlushTimeout)
}

// runAwaitWork waits until no function runs under a lock. It fails once all that do have had their time.
func (c *Client) runAwaitWork() error {
	for began := time.Now(); ; {
		var paths []string
		var limit time.Duration
		var changed <-chan struct{}
		c.locked(func() {
			for l := range c.locks {
				if l.runsWork {
					if paths = append(paths, l.path); l.hold.grace() > limit {
						limit = l.hold.grace()
					}
				}
			}
			changed = c.changed.next()
		})
		if paths == nil {
			return nil
		}
		if time.Since(began) >= limit {
			sort.Strings(paths)
			return errorf(ErrTimeout, "the work under %s did not stop within %v, so the session is left to expire",
				strings.Join(paths, ", "), limit)
		}
		sleep(c.ctx, limit-time.Since(began), changed)
	}
}

// runDepartures ends the registrations that the end of the session must not or will not remove: those that
// may have a standby or have failed, or all if the session stays.
func (c *Client) runDepartures(keepsSession bool) {
	var leaving []*Registration
	c.locked(func() {
		for _, r := range c.registered {
			if (r.isShared || r.hasFailed || keepsSession) && r.stream != nil {
				r.cancel()
				leaving = append(leaving, r)
			}
		}
	})
	for _, r := range leaving {
		<-r.done
	}
}

// awaitLateItems lets a TAKE that was given up put its item back. The response to a filler follows its own.
func (c *Client) awaitLateItems(ctx context.Context) {
	var last *call
	c.locked(func() {
		isLate := func(call *call) bool { return call.isFinished && call.onLate != nil }
		if s := c.session; s != nil && slices.ContainsFunc(s.numbered, isLate) {
			last = c.submit(filler.call(s))
		}
	})
	if last != nil {
		_, _ = c.wait(ctx, last)
	}
}

// endAll returns the session's last write, if it needs one.
func (c *Client) endAll(keepsSession bool) (last *call) {
	for h := range c.holds {
		h.end(ErrClosed)
	}
	for s := range c.streams {
		s.end(ErrClosed)
	}
	for l := range c.locks {
		if !keepsSession || l.hold == nil { // the running work may be using any lock that is held
			l.release()
		}
	}
	for lease := range c.leases {
		c.endOwner(lease, ErrClosed)
	}
	// Releasing or revoking a lease may have to open a session.
	isCleanup := func(call *call) bool { return call.isCleanup }
	switch s := c.session; {
	case s == nil || s.id == 0 && filter(s.waiting, isCleanup) == nil:
	case keepsSession:
		last = c.submit(filler.call(s)) // its response follows those to the releases and removals
	default:
		last = c.submit(&call{op: opSessionClose, body: noArguments, isWrite: true, session: s})
	}
	c.isClosed = true
	c.changed.notify()
	return last
}
