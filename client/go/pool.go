package synod

// A pool is an immutable set of instances, sorted by ID, and nil is the empty one. It is a binary tree whose
// nodes have the total weight below them, so that both a change and a pick by weight take logarithmic time.
type pool struct {
	left, right *pool
	instance    *Instance
	count       int
	total       uint64
}

func newPool(sorted []*Instance) *pool {
	if len(sorted) == 0 {
		return nil
	}
	middle := len(sorted) / 2
	return joinPools(newPool(sorted[:middle]), sorted[middle], newPool(sorted[middle+1:]))
}

// joinPools rebuilds the tree if one side has over three times the instances of the other, as a scapegoat tree does.
func joinPools(left *pool, in *Instance, right *pool) *pool {
	p := &pool{left, right, in, left.size() + 1 + right.size(), left.weight() + uint64(in.Weight) + right.weight()}
	if left.size() > 3*right.size()+3 || right.size() > 3*left.size()+3 {
		return newPool(p.instances())
	}
	return p
}

func (p *pool) size() int {
	if p == nil {
		return 0
	}
	return p.count
}

func (p *pool) weight() uint64 {
	if p == nil {
		return 0
	}
	return p.total
}

func (p *pool) instances() []*Instance { return p.appendTo(make([]*Instance, 0, p.size())) }

func (p *pool) appendTo(instances []*Instance) []*Instance {
	if p == nil {
		return instances
	}
	return p.right.appendTo(append(p.left.appendTo(instances), p.instance))
}

// at returns the instance at a point below the pool's weight, where each instance covers a range of its own weight.
func (p *pool) at(point uint64) *Instance {
	for {
		if end := p.total - p.right.weight(); point >= end {
			p, point = p.right, point-end
		} else if point < p.left.weight() {
			p = p.left
		} else {
			return p.instance
		}
	}
}

// with returns a pool that has this instance under an ID, or none if it is nil. It returns p if nothing changes.
func (p *pool) with(id string, in *Instance) *pool {
	if p == nil && in == nil {
		return nil
	} else if p == nil {
		return joinPools(nil, in, nil)
	}
	left, middle, right := p.left, p.instance, p.right
	switch {
	case id < middle.ID:
		left = left.with(id, in)
	case id > middle.ID:
		right = right.with(id, in)
	case in != nil:
		middle = in
	case right == nil:
		return left
	default:
		middle = right.at(0)
		right = right.with(middle.ID, nil)
	}
	if left == p.left && middle == p.instance && right == p.right {
		return p
	}
	return joinPools(left, middle, right)
}

// targets are the instances among which a balancer picks.
type targets struct {
	all       *pool
	preferred *pool  // those in the zone
	zone      string // "" without a preference
}

func newTargets(sorted []*Instance, zone string) targets {
	t := targets{all: newPool(sorted), zone: zone}
	t.preferred = newPool(filter(sorted, t.prefers))
	return t
}

func (t targets) prefers(in *Instance) bool { return in != nil && t.zone != "" && in.Zone == t.zone }

// with is like that of a pool.
func (t targets) with(id string, in *Instance) targets {
	if t.all = t.all.with(id, in); !t.prefers(in) {
		in = nil
	}
	t.preferred = t.preferred.with(id, in)
	return t
}
