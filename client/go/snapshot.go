package synod

import (
	"sort"
	"strings"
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

	nodes []*CachedNode // sorted by path
}

// from returns the nodes whose paths are not less than path.
func (s Snapshot) from(path string) []*CachedNode {
	return s.nodes[sort.Search(len(s.nodes), func(i int) bool { return s.nodes[i].Path >= path }):]
}

// Get returns the node at an absolute path, and whether it exists.
func (s Snapshot) Get(path string) (node CachedNode, exists bool) {
	if rest := s.from(path); len(rest) > 0 && rest[0].Path == path {
		return *rest[0], true
	}
	return CachedNode{}, false
}

// Children returns the children of the node at an absolute path, sorted by name.
func (s Snapshot) Children(path string) (children []CachedNode) {
	prefix := strings.TrimSuffix(path, "/") + "/"
	for _, node := range s.from(prefix) {
		if !strings.HasPrefix(node.Path, prefix) {
			break
		}
		if name := node.Path[len(prefix):]; name != "" && !strings.Contains(name, "/") {
			children = append(children, *node)
		}
	}
	return children
}

// Nodes returns all nodes, sorted by path.
func (s Snapshot) Nodes() []CachedNode {
	nodes := make([]CachedNode, len(s.nodes))
	for i, node := range s.nodes {
		nodes[i] = *node
	}
	return nodes
}

// after returns the snapshot that results from events.
func (s Snapshot) after(events []Event) Snapshot {
	edits := map[string]*CachedNode{} // nil for a deletion
	for _, event := range events {
		if event.IsState {
			s.nodes, edits = nil, make(map[string]*CachedNode, len(event.Nodes))
		}
		for _, node := range event.Nodes {
			edits[node.Path] = &CachedNode{node.Path, node.Data, node.Modified, node.Version, node.Owner}
		}
		for _, change := range event.Changes {
			switch change.Kind {
			case Deleted:
				edits[change.Path] = nil
			case Created, Modified:
				edits[change.Path] = &CachedNode{change.Path, s.dataAfter(change, edits), change.Revision, change.Version, change.Owner}
			}
		}
		s.Revision = event.Revision
	}
	return Snapshot{s.Revision, true, s.merge(edits)}
}

// dataAfter keeps the data of an instance that has become a suspect, because that change need not have any.
func (s Snapshot) dataAfter(change Change, edits map[string]*CachedNode) []byte {
	if change.Kind != Modified || change.Cause != CauseExpired {
		return change.Data
	}
	if edited := edits[change.Path]; edited != nil {
		return edited.Data
	}
	old, _ := s.Get(change.Path)
	return old.Data
}

func (s Snapshot) merge(edits map[string]*CachedNode) []*CachedNode {
	paths := make([]string, 0, len(edits))
	for path := range edits {
		paths = append(paths, path)
	}
	sort.Strings(paths)
	merged := make([]*CachedNode, 0, len(s.nodes)+len(paths))
	for _, path := range paths {
		rest := s.from(path)
		merged = append(merged, s.nodes[:len(s.nodes)-len(rest)]...)
		if s.nodes = rest; len(rest) > 0 && rest[0].Path == path {
			s.nodes = rest[1:]
		}
		if node := edits[path]; node != nil {
			merged = append(merged, node)
		}
	}
	return append(merged, s.nodes...)
}
