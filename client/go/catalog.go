package synod

import "strings"

// A catalog is the local copy of one service.
type catalog struct {
	path      string
	entries   map[string]*entry // by ID
	service   Stat
	needsStat bool // the service's node has changed, and a change has no stat
}

type entry struct {
	record
	isSuspect bool
}

func (c *catalog) apply(event Event) {
	if event.IsState {
		*c = catalog{path: c.path}
	}
	for _, node := range event.Nodes {
		if node.Path == c.path {
			c.service = node.Stat
		} else {
			c.put(node.Name(), node.Data, node.Kind == KindSuspect)
		}
	}
	for _, change := range event.Changes {
		id := strings.TrimPrefix(change.Path, c.path+"/")
		switch old := c.entries[id]; {
		case change.Path == c.path:
			c.needsStat = true
		case change.Kind == Deleted:
			delete(c.entries, id)
		case change.Kind == Modified && change.Cause == CauseExpired && old != nil:
			old.isSuspect = true
		case change.Kind == Created || change.Kind == Modified:
			c.put(id, change.Data, change.Cause == CauseExpired || old != nil && old.isSuspect && change.Owner == 0)
		}
	}
}

func (c *catalog) put(id string, data []byte, isSuspect bool) {
	if c.entries == nil {
		c.entries = map[string]*entry{}
	}
	if c.entries[id] = (&entry{decodeRecord(id, data), isSuspect}); c.entries[id].isDormant {
		delete(c.entries, id)
	}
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
		case e.Health.takesTraffic() && e.isProtected:
			protected++
		case e.Health.takesTraffic():
			healthy++
		}
	}
	percent := c.service.mode
	isExplicit := c.service.Kind == KindService && (percent != defaultBrake || c.service.TTL != 0)
	brakeHolds := suspects >= minSuspects && suspects*100 > uint64(len(c.entries))*percent
	return healthy == 0 || isExplicit && (protected > 0 || brakeHolds)
}

// usable returns the instances that lookups return, sorted by ID.
func (c *catalog) usable() []Instance {
	instances, usesSilent := make([]Instance, 0, len(c.entries)), c.usesSilent()
	for _, id := range sortedKeys(c.entries) {
		e := c.entries[id]
		if e.Silent = e.isSuspect || e.isProtected; e.Health.takesTraffic() && (usesSilent || !e.Silent) {
			instances = append(instances, e.Instance)
		}
	}
	return instances
}
