package synod

import (
	"context"

	"example.org/synod.git/client/go/internal/wire"
)

// A ChangeKind says what happened to a node.
type ChangeKind int

// The kinds of changes.
const (
	Created ChangeKind = 1 + iota
	Modified
	Deleted
	Granted // the contender now holds its lock, with the change's revision as its token
)

func (k ChangeKind) String() string { return enumName(int(k), "none created modified deleted granted") }

// A Cause says why a node changed.
type Cause int

// The causes of changes.
const (
	CauseRequest    Cause = iota // a client's write
	CauseClosed                  // the owner closed its session, or deregistered the instance
	CauseExpired                 // the node or its owner expired
	CauseRevoked                 // the owner was revoked
	CauseSuperseded              // another owner took the node over
)

func (c Cause) String() string { return enumName(int(c), "request closed expired revoked superseded") }

// A Change is one change of one node.
type Change struct {
	Revision uint64
	Path     string
	Kind     ChangeKind
	Version  uint64 // after the change, or before the deletion
	Owner    uint64 // likewise
	Cause    Cause
	Data     []byte // the new data
}

func decodeChange(f *wire.Fields) Change {
	revision, _ := f.Uint(), f.Uint()
	return Change{revision, f.Str(), ChangeKind(f.Uint()), f.Uint(), f.Uint(), Cause(f.Uint()), f.Bin()}
}

// An Event has either the changes of whole revisions, in order, or a state that replaces everything
// known before. Every watch must handle a state: it comes instead of changes that the ensemble no
// longer keeps.
type Event struct {
	Revision  uint64 // the watch is complete up to here
	Changes   []Change
	IsState   bool
	Nodes     []Node // of a state: all watched nodes that exist, parents first
	Compacted bool   // the state stands for changes that cannot be reported
}

// A WatchOption modifies [Client.Watch].
type WatchOption interface{ applyWatch(*stream) }

type watchOption func(*stream)

func (o watchOption) applyWatch(s *stream) { o(s) }

// WithChildren also watches the node's children.
func WithChildren() WatchOption { return watchOption(func(s *stream) { s.scope = scopeChildren }) }

// WithSubtree also watches all descendants of the node.
func WithSubtree() WatchOption { return watchOption(func(s *stream) { s.scope = scopeSubtree }) }

// WithInitialState makes the first event the current state.
func WithInitialState() WatchOption { return watchOption(func(s *stream) { s.flags |= watchInitial }) }

// AfterRevision starts with the changes after a revision, such as that of a read or an event.
func AfterRevision(revision uint64) WatchOption {
	return watchOption(func(s *stream) { s.from = revision + 1 })
}

// maxBacklogBytes is how far a reader may fall behind until its watch pauses.
const maxBacklogBytes = 4 << 20

// A Watch reports changes in order, each once and without gaps, also across reconnections. If its
// reader falls behind, it pauses and later resumes from the ensemble's history.
type Watch struct {
	stream      stream
	changed     broadcast
	backlog     []sizedEvent
	backlogSize int
	err         error // why the stream has ended
	isReported  bool  // a call has returned err
	ensemble    int   // Client.ensemble when the stream ended
}

type sizedEvent struct {
	Event
	size int
}

// Watch starts to watch a node, which need not exist. It reports all changes that are made after it
// returns. The caller must close the watch.
func (c *Client) Watch(ctx context.Context, path string, options ...WatchOption) (*Watch, error) {
	w := &Watch{}
	s := &w.stream
	*s = stream{path: path, scope: scopeNode, flags: watchData, onStart: w.changed.notify, onEvent: w.add, onEnd: w.end}
	for _, option := range options {
		option.applyWatch(s)
	}
	err := checkPath(path)
	if s.from != 0 && s.flags&watchInitial != 0 {
		err = errorf(ErrBadArgument, "WithInitialState and AfterRevision exclude each other")
	}
	if err != nil {
		return nil, opError("watch", path, err)
	}
	if s.isBackground && s.from == 0 {
		s.flags |= watchInitial
	}
	c.locked(func() {
		if s.consistency == linearizable {
			s.barrier = c.barrier()
		}
		c.openStream(s)
	})
	if s.isBackground {
		return w, nil
	}
	ctx, cancel := c.limit(ctx)
	defer cancel()
	if err := c.await(ctx, &w.changed, func() (bool, error) { return s.isStarted, w.err }); err != nil {
		w.Close()
		return nil, opError("watch", path, err)
	}
	return w, nil
}

func (w *Watch) add(event Event, size int) {
	size += 128 * (1 + len(event.Changes) + len(event.Nodes)) // the decoded structures
	w.backlog = append(w.backlog, sizedEvent{event, size})
	if w.backlogSize += size; w.backlogSize > maxBacklogBytes {
		w.stream.pause()
	}
	w.changed.notify()
}

func (w *Watch) end(err error) {
	w.err, w.isReported, w.ensemble = err, false, w.stream.client.ensemble
	w.changed.notify()
}

// failure returns why the stream has ended. If the reader knows that already, it opens the stream again.
func (w *Watch) failure() error {
	if w.isReported && !isAny(w.err, ErrClosed) {
		if w.ensemble != w.stream.client.ensemble {
			w.stream.reset()
		}
		w.end(nil)
		w.stream.client.openStream(&w.stream)
	}
	w.isReported = w.err != nil
	return w.err
}

// Next waits for the next event. If ctx ends first, no event is lost, and the watch goes on. After a
// refusal, such as [ErrDenied] or [ErrLimit], the next call tries to continue without a gap, so pause
// before it. [ErrClosed] is final.
func (w *Watch) Next(ctx context.Context) (event Event, err error) {
	err = w.stream.client.await(ctx, &w.changed, func() (bool, error) {
		if len(w.backlog) == 0 {
			return false, w.failure()
		}
		event = w.take()
		return true, nil
	})
	return event, opError("watch", w.stream.path, err)
}

// takeAll waits for events, and passes all that have arrived to apply, with mu held, until it returns true.
func (w *Watch) takeAll(ctx context.Context, apply func([]Event) bool) error {
	return w.stream.client.await(ctx, &w.changed, func() (bool, error) {
		events := make([]Event, 0, len(w.backlog))
		for len(w.backlog) > 0 {
			events = append(events, w.take())
		}
		if len(events) > 0 && apply(events) {
			return true, nil
		}
		return false, w.failure()
	})
}

func (w *Watch) take() Event {
	first := pop(&w.backlog)
	if w.backlogSize -= first.size; w.backlogSize == 0 {
		w.stream.resume()
	}
	return first.Event
}

// Close ends the watch. It does not block, and returns nil.
func (w *Watch) Close() error {
	w.stream.client.locked(func() {
		w.backlog = nil
		w.stream.end(ErrClosed)
		w.end(ErrClosed)
	})
	return nil
}
