package synod

// A signal wakes one goroutine. Notifications that it has not yet received are merged.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

func (s signal) clear() {
	select {
	case <-s:
	default:
	}
}

// A broadcast is a condition variable that works with select. It needs its owner's mutex.
type broadcast struct{ waiters chan struct{} }

func (b *broadcast) next() <-chan struct{} {
	if b.waiters == nil {
		b.waiters = make(chan struct{})
	}
	return b.waiters
}

func (b *broadcast) notify() {
	if b.waiters != nil {
		close(b.waiters)
		b.waiters = nil
	}
}

func isClosed(channel <-chan struct{}) bool {
	select {
	case <-channel:
		return true
	default:
		return false
	}
}

type set[T comparable] map[T]bool

// pop removes the first element of a queue, and keeps no reference to it.
func pop[T any](queue *[]T) (first T) {
	first, (*queue)[0] = (*queue)[0], first
	if len(*queue) == 1 && cap(*queue) <= 16 { // a short queue needs no allocation for its next element
		*queue = (*queue)[:0]
	} else {
		*queue = (*queue)[1:]
	}
	return first
}

// filter returns a new slice with the elements to keep.
func filter[T any](all []T, keep func(T) bool) (kept []T) {
	for _, element := range all {
		if keep(element) {
			kept = append(kept, element)
		}
	}
	return kept
}
