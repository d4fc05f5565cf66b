package synod

import (
	"context"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"example.org/synod.git/client/go/internal/wire"
)

// A Kind decides the lifetime of a node.
type Kind int

// The kinds of nodes.
const (
	KindPersistent Kind = iota
	KindEphemeral
	KindLeased
	KindContainer
	KindTTL
	KindLock
	KindContender // holds or waits for a lock
	KindService
	KindSuspect // an instance whose owner has expired
)

func (k Kind) String() string {
	return enumName(int(k), "persistent ephemeral leased container ttl lock contender service suspect")
}

func enumName(n int, names string) string {
	if all := strings.Fields(names); n >= 0 && n < len(all) {
		return all[n]
	}
	return strconv.Itoa(n)
}

// Stat describes a node. Revisions number the changes of the whole ensemble.
type Stat struct {
	Created          uint64    // the revision of its creation
	Modified         uint64    // the revision of its last write
	ChildrenModified uint64    // the revision of the last creation or deletion of a child
	Version          uint64    // the number of writes since its creation
	ChildrenVersion  uint64    // the number of creations and deletions of children
	CreateTime       time.Time // for information only
	ModifyTime       time.Time // for information only
	Owner            uint64    // its session or lease, or 0
	Size             int       // of its data
	Children         int
	Kind             Kind
	TTL              time.Duration
	Token            uint64 // of a contender that holds its lock; 1 for a service whose last instance has failed

	mode   uint64
	hasACL bool
}

// A Node is the state of a node at one revision.
type Node struct {
	Path     string
	Data     []byte // nil, for no data, differs from empty data
	Revision uint64 // at which it was read
	Stat

	isMissing bool
}

// Name returns the last component of the path.
func (n Node) Name() string { return n.Path[strings.LastIndexByte(n.Path, '/')+1:] }

func decodeStat(f *wire.Fields) Stat {
	outer := f.Enter()
	s := Stat{Created: f.Uint(), Modified: f.Uint(), ChildrenModified: f.Uint(), Version: f.Uint(), ChildrenVersion: f.Uint()}
	f.Skip(1)
	s.CreateTime, s.ModifyTime = time.UnixMilli(int64(f.Uint())), time.UnixMilli(int64(f.Uint()))
	s.Owner, s.Size, s.Children = f.Uint(), int(f.Uint()), int(f.Uint())
	f.Skip(1)
	s.Kind, s.TTL, s.Token, s.mode = Kind(f.Uint()), fromMillis(f.Uint()), f.Uint(), f.Uint()
	s.hasACL = f.Uint() != 0
	f.Leave(outer)
	return s
}

func decodeNode(path string, revision uint64, f *wire.Fields) Node {
	return Node{Path: path, Revision: revision, Stat: decodeStat(f), Data: f.Bin()}
}

// checkPath refuses what cannot be sent. The member checks the other rules.
func checkPath(path string) error {
	if !strings.HasPrefix(path, "/") || len(path) > 4096 || !utf8.ValidString(path) {
		return errorf(ErrBadPath, "a path begins with / and has at most 4096 bytes of UTF-8")
	}
	return nil
}

// The consistencies of reads.
const (
	linearizable = iota
	atLeast
	local
)

var statRoot = wire.Array(1).Str("/")

// A ReadOption modifies a read. By default a read is linearizable: it sees every write that
// completed before it began, and needs a quorum.
type ReadOption interface{ applyRead(*readOptions) }

type readOptions struct {
	consistency, revision uint64
	omitsData             bool
}

type readOption func(*readOptions)

func (o readOption) applyRead(r *readOptions) { o(r) }

// Local reads the member's own data, which may be out of date. It needs no quorum.
func Local() ReadOption {
	return readOption(func(o *readOptions) { o.consistency, o.revision = local, 0 })
}

// AtLeast reads the member's own data, once that has reached revision and everything that this
// client has seen or written.
func AtLeast(revision uint64) ReadOption {
	return readOption(func(o *readOptions) { o.consistency, o.revision = atLeast, revision })
}

// A ReadWatchOption modifies both reads and watches.
type ReadWatchOption interface {
	ReadOption
	WatchOption
}

type withoutData struct{}

func (withoutData) applyRead(o *readOptions) { o.omitsData = true }
func (withoutData) applyWatch(s *stream)     { s.flags &^= watchData }

// WithoutData leaves out the data of nodes and changes.
func WithoutData() ReadWatchOption { return withoutData{} }

func newReadOptions(options []ReadOption) (o readOptions) {
	for _, option := range options {
		option.applyRead(&o)
	}
	return o
}

func (c *Client) read(ctx context.Context, op uint64, path string, body []byte, o readOptions) (*response, error) {
	if err := checkPath(path); err != nil {
		return &response{}, err
	}
	if o.consistency == atLeast {
		c.locked(func() { raise(&o.revision, c.revision) })
	}
	return c.do(ctx, &call{op: op, a: o.consistency, b: o.revision, body: body, isLinearizable: o.consistency == linearizable})
}

// Get reads a node. With [ErrNotFound], the result has the Revision at which the node was missing,
// and works with [IfUnchanged].
func (c *Client) Get(ctx context.Context, path string, options ...ReadOption) (Node, error) {
	o, op := newReadOptions(options), uint64(opGet)
	if o.omitsData {
		op = opStat
	}
	r, err := c.read(ctx, op, path, wire.Array(1).Str(path), o)
	if err != nil {
		return Node{Path: path, Revision: r.revision, isMissing: isAny(err, ErrNotFound)}, opError("get", path, err)
	}
	node := Node{Path: path, Revision: r.revision, Stat: decodeStat(&r.result)}
	if !o.omitsData {
		node.Data = r.result.Bin()
	}
	return node, opError("get", path, r.result.Err())
}

// A Listing has the children of a node at one revision.
type Listing struct {
	Revision uint64
	Children []Node // in the byte order of their names
}

// List reads all children of a node. With [ErrNotFound], the result has only its Revision.
func (c *Client) List(ctx context.Context, path string, options ...ReadOption) (Listing, error) {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	var listing Listing
	for o := newReadOptions(options); ; {
		switch more, err := c.listPage(ctx, path, o, &listing); {
		case isAny(err, ErrConflict) && listing.Children != nil: // the member has dropped that revision
			listing = Listing{}
		case err != nil:
			return Listing{Revision: listing.Revision}, opError("list", path, err)
		case !more:
			return listing, nil
		}
	}
}

func (c *Client) listPage(ctx context.Context, path string, o readOptions, listing *Listing) (more bool, err error) {
	flags, after := uint64(flagWithStat|flagWithData), ""
	if o.omitsData {
		flags = flagWithStat
	}
	if n := len(listing.Children); n > 0 {
		after, o.consistency, o.revision = listing.Children[n-1].Name(), atLeast, listing.Revision
	}
	body := wire.Array(7).Str(path).Uint(flags).Nil().Array(0).StrOrNil(after).Uint(0).Uint(listing.Revision)
	r, err := c.read(ctx, opList, path, body, o)
	listing.Revision = orDefault(listing.Revision, r.revision)
	if err != nil {
		return false, err
	}
	r.result.Skip(1)
	for children, parent := r.result.Array(), strings.TrimSuffix(path, "/"); children.More(); {
		outer := children.Enter()
		listing.Children = append(listing.Children, decodeNode(parent+"/"+children.Str(), listing.Revision, &children))
		children.Leave(outer)
	}
	return r.result.Bool(), r.result.Err()
}
