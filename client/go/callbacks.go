package synod

import (
	"bytes"
	"context"
	"log"
	"runtime"
	"sync"
	"time"
)

// maxQueuedCallbacks limits the log lines or status changes that wait for a slow function.
const maxQueuedCallbacks = 1024

// A goroutineSet has the goroutines on which the client is calling the program. Close must not wait
// on those, because it would wait for itself.
type goroutineSet struct{ ids sync.Map }

// goroutineID reads the number in "goroutine 7 [running]:". Close has no argument that could identify its caller.
func goroutineID() string {
	var header [32]byte
	id, _, _ := bytes.Cut(header[len("goroutine "):runtime.Stack(header[:], false)], []byte(" "))
	return string(id)
}

// call runs f with the current goroutine in the set.
func (s *goroutineSet) call(f func()) {
	id := goroutineID()
	if _, isNested := s.ids.LoadOrStore(id, nil); !isNested {
		defer s.ids.Delete(id)
	}
	f()
}

func (s *goroutineSet) includesCaller() bool {
	_, found := s.ids.Load(goroutineID())
	return found
}

// A callbackQueue calls the program in order on a goroutine of its own, so that a function that blocks
// delays neither keepalives nor a reconnection. Its methods may be called with or without the client's mu.
type callbackQueue struct {
	callbacks *goroutineSet
	onDropped func(count int) // runs in place of the oldest calls, if the queue has overflowed

	mu      sync.Mutex
	waiting []func()
	dropped int
	idle    chan struct{} // closed when the goroutine ends; nil without one
}

func (q *callbackQueue) add(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting = append(q.waiting, f); len(q.waiting) > maxQueuedCallbacks {
		pop(&q.waiting)
		q.dropped++
	}
	if q.idle == nil {
		q.idle = make(chan struct{})
		go q.callbacks.call(func() {
			for f := q.next(); f != nil; f = q.next() {
				f()
			}
		})
	}
}

func (q *callbackQueue) next() func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if count := q.dropped; count > 0 {
		q.dropped = 0
		return func() { q.onDropped(count) }
	}
	if len(q.waiting) > 0 {
		return pop(&q.waiting)
	}
	close(q.idle)
	q.idle = nil
	return nil
}

// flush waits until the queue is empty, or for the timeout.
func (q *callbackQueue) flush(timeout time.Duration) {
	q.mu.Lock()
	idle := q.idle
	q.mu.Unlock()
	if idle != nil {
		sleep(context.Background(), timeout, idle)
	}
}

// logf passes a line to Config.Logf, if that is set.
func (c *Client) logf(format string, args ...any) {
	if c.settings.Logf != nil {
		c.warnf(format, args...)
	}
}

// warnf logs a loss that must leave a trace even without Config.Logf.
func (c *Client) warnf(format string, args ...any) {
	c.logs.add(func() { c.printf(format, args...) })
}

func (c *Client) printf(format string, args ...any) {
	if c.settings.Logf != nil {
		c.settings.Logf(format, args...)
	} else {
		log.Printf(format, args...)
	}
}
