package synod

import (
	"strings"

	"github.com/tidwall/btree"
)

// A CachedNode is a node of a [Snapshot]. Its numbers are those of [Stat].
type CachedNode struct {
	Path     string
	Data     []byte // shared with the cache: do not modify it
	Modified uint64
	Version  uint64
	Owner    uint64
}

// Name returns the last component of the path.
func (n CachedNode) Name() string { return Node{Path: n.Path}.Name() }

// A Snapshot is a subtree at one revision. It never changes, and never has a part of a transaction.
type Snapshot struct {
	Revision uint64 // at which the cache was loaded or last changed
	IsLoaded bool   // false only until a cache that was opened with [InBackground] has its first state

	nodes btree.Map[string, *CachedNode] // by path; snapshots share its unchanged parts
}

// Get returns the node at an absolute path, and whether it exists.
func (s Snapshot) Get(path string) (node CachedNode, exists bool) {
	if found, exists := s.nodes.Get(path); exists {
		return *found, true
	}
	return CachedNode{}, false
}

// Children returns the children of the node at an absolute path, sorted by name.
func (s Snapshot) Children(path string) (children []CachedNode) {
	prefix, cursor := strings.TrimSuffix(path, "/")+"/", s.nodes.Iter()
	for ok := cursor.Seek(prefix + "\x00"); ok && strings.HasPrefix(cursor.Key(), prefix); { // the root is not its own child
		if name, _, isDeeper := strings.Cut(cursor.Key()[len(prefix):], "/"); isDeeper {
			ok = cursor.Seek(prefix + name + "0") // "0" follows "/", so this skips the child's descendants
		} else {
			children, ok = append(children, *cursor.Value()), cursor.Next()
		}
	}
	return children
}

// Nodes returns all nodes, sorted by path.
func (s Snapshot) Nodes() []CachedNode {
	nodes := make([]CachedNode, 0, s.nodes.Len())
	s.nodes.Scan(func(_ string, node *CachedNode) bool { nodes = append(nodes, *node); return true })
	return nodes
}

// after returns the snapshot that results from events.
func (s Snapshot) after(events []Event) Snapshot {
	s.nodes, s.IsLoaded = *s.nodes.Copy(), true // Copy writes only to s, which no reader shares
	for _, event := range events {
		if event.IsState {
			s.nodes.Clear()
		}
		for _, node := range event.Nodes {
			s.nodes.Load(node.Path, &CachedNode{node.Path, node.Data, node.Modified, node.Version, node.Owner})
		}
		for _, change := range event.Changes {
			switch change.Kind {
			case Deleted:
				s.nodes.Delete(change.Path)
			case Created, Modified:
				s.nodes.Set(change.Path, &CachedNode{change.Path, s.dataAfter(change), change.Revision, change.Version, change.Owner})
			}
		}
		s.Revision = event.Revision
	}
	return s
}

// dataAfter keeps the data of an instance that has become a suspect, because that change need not have any.
func (s Snapshot) dataAfter(change Change) []byte {
	if change.Kind != Modified || change.Cause != CauseExpired {
		return change.Data
	}
	old, _ := s.Get(change.Path)
	return old.Data
}
