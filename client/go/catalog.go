package synod

import (
	"sort"
	"strings"
)

// A catalog is the local copy of one service. Its work for a change does not depend on the other instances.
type catalog struct {
	path      string
	filters   []instanceFilter
	entries   map[string]entry // by ID
	counts    [roleCount]int
	silent    map[string]bool // the IDs of the silent entries
	service   Stat
	needsStat bool // the service's node has changed, and a change has no stat

	keepsMissing bool // a state does not remove the instances that it lacks

	targets   targets  // the latest result of usable
	hasSilent bool     // whether that includes the silent instances
	changed   []string // the IDs that have changed since then
}

// A role is how an entry counts in the decision whether to use the silent instances.
type role int

const (
	roleUnhealthy role = iota
	roleHealthy
	roleProtected
	roleSuspect
	roleCount
)

// An entry is classified once, when its node changes.
type entry struct {
	*Instance // immutable, because views share it

	role    role
	matches bool
}

func (c *catalog) apply(event Event) {
	if event.IsState && c.keepsMissing {
		c.service, c.needsStat = Stat{}, false
	} else if event.IsState {
		*c = catalog{path: c.path, filters: c.filters, targets: targets{zone: c.targets.zone}}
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
		switch old, exists := c.entries[id]; {
		case change.Path == c.path:
			c.needsStat = true
		case change.Kind == Deleted:
			c.remove(id)
		case change.Kind == Modified && change.Cause == CauseExpired && exists:
			c.add(*old.Instance, roleSuspect, true)
		case change.Kind == Created || change.Kind == Modified:
			c.put(id, change.Data, change.Cause == CauseExpired || old.role == roleSuspect && change.Owner == 0)
		}
	}
}

func (c *catalog) remove(id string) {
	if old, exists := c.entries[id]; exists {
		c.counts[old.role]--
		delete(c.entries, id)
		delete(c.silent, id)
	}
	c.changed = append(c.changed, id)
}

func (c *catalog) put(id string, data []byte, isSuspect bool) {
	r := decodeRecord(id, data)
	r.ID = id // also of a malformed record
	switch {
	case r.isDormant:
		c.remove(id)
	case isSuspect:
		c.add(r.Instance, roleSuspect, true)
	case !r.Health.takesTraffic():
		c.add(r.Instance, roleUnhealthy, r.isProtected)
	case r.isProtected:
		c.add(r.Instance, roleProtected, true)
	default:
		c.add(r.Instance, roleHealthy, false)
	}
}

func (c *catalog) add(in Instance, role role, isSilent bool) {
	if c.remove(in.ID); c.entries == nil {
		c.entries, c.silent = map[string]entry{}, map[string]bool{}
	}
	if in.Silent = isSilent; isSilent {
		c.silent[in.ID] = true
	}
	matches := in.Health.takesTraffic()
	for _, keep := range c.filters {
		matches = matches && keep(in)
	}
	c.entries[in.ID] = entry{&in, role, matches}
	c.counts[role]++
}

// usesSilent reports whether lookups return the instances that were healthy when they fell silent.
// It must agree with service_uses_kept() in client/record/usable.c.
func (c *catalog) usesSilent() bool {
	const defaultBrake, minSuspects = 50, 3
	healthy, protected, suspects := c.counts[roleHealthy], c.counts[roleProtected], uint64(c.counts[roleSuspect])
	percent := c.service.mode
	isExplicit := c.service.Kind == KindService && (percent != defaultBrake || c.service.TTL != 0)
	brakeHolds := suspects >= minSuspects && suspects*100 > uint64(len(c.entries))*percent
	return healthy == 0 || isExplicit && (protected > 0 || brakeHolds)
}

// usable returns the instances that lookups return.
func (c *catalog) usable() targets {
	if c.hasSilent != c.usesSilent() {
		c.hasSilent = !c.hasSilent
		for id := range c.silent {
			c.changed = append(c.changed, id)
		}
	}
	if c.targets.all == nil { // as after a load
		c.targets = newTargets(c.sortedChanges(), c.targets.zone)
	} else {
		for _, id := range c.changed {
			c.targets = c.targets.with(id, c.lookUp(id))
		}
	}
	c.changed = nil
	return c.targets
}

// sortedChanges returns the usable instances among those that have changed.
func (c *catalog) sortedChanges() (instances []*Instance) {
	sort.Strings(c.changed)
	for i, id := range c.changed {
		if in := c.lookUp(id); in != nil && (i == 0 || id != c.changed[i-1]) {
			instances = append(instances, in)
		}
	}
	return instances
}

// lookUp returns nil unless the instance is usable.
func (c *catalog) lookUp(id string) *Instance {
	if e := c.entries[id]; e.matches && (c.hasSilent || !e.Silent) {
		return e.Instance
	}
	return nil
}
