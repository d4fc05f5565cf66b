package synod

// A lockWatch is the one watch that follows the contenders of a session. A lock that it cannot
// follow gets a watch of its own. The rules are in "Locks" in docs/internals/protocol.md.
type lockWatch struct {
	stream *stream          // nil unless it is open
	locks  map[string]*Lock // by the path of the contender
}

// open requests the watch if it is missing, so that it leaves together with the next ACQUIRE.
func (w *lockWatch) open(c *Client, s *session) {
	if w.stream == nil {
		w.locks = map[string]*Lock{}
		w.stream = &stream{path: "/", scope: scopeOwned, flags: watchLocks, session: s, onEvent: w.onEvent, onEnd: w.onEnd}
		c.openStream(w.stream)
	}
}

// add follows l, if the watch is running and has not passed a change of its contender.
func (w *lockWatch) add(l *Lock) bool {
	if w.stream == nil || !w.stream.isRunning() || w.stream.from > l.from {
		return false
	}
	w.locks[l.contender] = l
	return true
}

func (w *lockWatch) remove(l *Lock) {
	if w.locks[l.contender] == l {
		delete(w.locks, l.contender)
	}
}

// onEvent skips what precedes a contender, because an earlier one can have had the same path.
func (w *lockWatch) onEvent(event Event, _ int) {
	for _, change := range event.Changes {
		if l := w.locks[change.Path]; l != nil && change.Revision >= l.from {
			l.onChange(change)
		}
	}
	if event.IsState {
		for _, l := range w.locks {
			if event.Revision >= l.from {
				l.onState(event.Nodes)
			}
		}
	}
}

// onEnd gives each lock its own watch, which is refused only if that lock is the reason.
func (w *lockWatch) onEnd(error) {
	ended := *w
	*w = lockWatch{}
	for _, l := range ended.locks {
		if l.lost == nil {
			raise(&l.from, ended.stream.from)
			l.watchAlone()
		}
	}
}
