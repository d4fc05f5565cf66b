package synod

import (
	"sort"
	"strings"
)

// A catalog is the local copy of one service.
type catalog struct {
	path      string
	filters   []instanceFilter
	entries   []entry // sorted by ID
	service   Stat
	needsStat bool // the service's node has changed, and a change has no stat
}

// An entry is classified once, when its node changes.
type entry struct {
	*Instance // immutable, because views share it

	isSuspect, isProtected, takesTraffic, matches bool
}

func (c *catalog) apply(event Event) {
	if event.IsState {
		*c = catalog{path: c.path, filters: c.filters, entries: make([]entry, 0, len(event.Nodes))}
	}
	for _, node := range event.Nodes {
		if node.Path == c.path {
			c.service = node.Stat
		} else {
			c.put(node.Name(), node.Data, node.Kind == KindSuspect)
		}
	}
	for _, change := range event.Changes {
		id := change.Path[strings.LastIndexByte(change.Path, '/')+1:]
		switch _, old := c.find(id); {
		case change.Path == c.path:
			c.needsStat = true
		case change.Kind == Deleted:
			c.remove(id)
		case change.Kind == Modified && change.Cause == CauseExpired && old != nil:
			*old = c.newEntry(*old.Instance, true, old.isProtected)
		case change.Kind == Created || change.Kind == Modified:
			c.put(id, change.Data, change.Cause == CauseExpired || old != nil && old.isSuspect && change.Owner == 0)
		}
	}
}

// find returns the position for an ID, and its entry or nil.
func (c *catalog) find(id string) (int, *entry) {
	i := sort.Search(len(c.entries), func(i int) bool { return c.entries[i].ID >= id })
	if i == len(c.entries) || c.entries[i].ID != id {
		return i, nil
	}
	return i, &c.entries[i]
}

func (c *catalog) remove(id string) {
	if i, old := c.find(id); old != nil {
		c.entries = append(c.entries[:i], c.entries[i+1:]...)
	}
}

func (c *catalog) put(id string, data []byte, isSuspect bool) {
	r := decodeRecord(id, data)
	if r.isDormant {
		c.remove(id)
		return
	}
	i, old := c.find(id)
	if old == nil {
		c.entries = append(c.entries, entry{})
		copy(c.entries[i+1:], c.entries[i:])
	}
	r.ID = id // also of a malformed record
	c.entries[i] = c.newEntry(r.Instance, isSuspect, r.isProtected)
}

func (c *catalog) newEntry(in Instance, isSuspect, isProtected bool) entry {
	in.Silent = isSuspect || isProtected
	matches := in.Health.takesTraffic()
	for _, keep := range c.filters {
		matches = matches && keep(in)
	}
	return entry{&in, isSuspect, isProtected, in.Health.takesTraffic(), matches}
}

// usesSilent reports whether lookups return the instances that were healthy when they fell silent.
// It must agree with service_uses_kept() in client/record/usable.c.
func (c *catalog) usesSilent() bool {
	const defaultBrake, minSuspects = 50, 3
	var healthy, protected, suspects uint64
	for _, e := range c.entries {
		switch {
		case e.isSuspect:
			suspects++
		case e.takesTraffic && e.isProtected:
			protected++
		case e.takesTraffic:
			healthy++
		}
	}
	percent := c.service.mode
	isExplicit := c.service.Kind == KindService && (percent != defaultBrake || c.service.TTL != 0)
	brakeHolds := suspects >= minSuspects && suspects*100 > uint64(len(c.entries))*percent
	return healthy == 0 || isExplicit && (protected > 0 || brakeHolds)
}

// usable returns the instances that lookups return, sorted by ID.
func (c *catalog) usable() []*Instance {
	instances, usesSilent := make([]*Instance, 0, len(c.entries)), c.usesSilent()
	for _, e := range c.entries {
		if e.matches && (usesSilent || !e.Silent) {
			instances = append(instances, e.Instance)
		}
	}
	return instances
}
