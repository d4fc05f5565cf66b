package synod

// Seeded comparisons of snapshots, catalogs and balancers with plain models.

import (
	"context"
	"fmt"
	"math/bits"
	"math/rand"
	"path"
	"reflect"
	"runtime"
	"sort"
	"sync"
	"testing"
	"time"
)

func forSeeds(t *testing.T, test func(*testing.T, *rand.Rand)) {
	for seed := int64(1); seed <= 3; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { test(t, rand.New(rand.NewSource(seed))) })
	}
}

func oneOf[T any](dice *rand.Rand, all ...T) T { return all[dice.Intn(len(all))] }

func sortedValues[T any](model map[string]T) []T {
	keys, values := []string{}, []T{}
	for key := range model {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	for _, key := range keys {
		values = append(values, model[key])
	}
	return values
}

// randomPath has names that sort on both sides of a slash. A node may lack its parent, which an ACL can hide.
func randomPath(dice *rand.Rand) string {
	p := "/"
	for depth := oneOf(dice, 0, 1, 2, 2, 3, 3, 3, 4, 4); depth > 0; depth-- {
		p = path.Join(p, oneOf(dice, "a", "a-", "a.b", "a0", "b", "é"))
	}
	return p
}

// randomEvent also applies the event to the model.
func randomEvent(dice *rand.Rand, revision uint64, model map[string]CachedNode) Event {
	event, data := Event{Revision: revision, IsState: dice.Intn(100) == 0}, []byte(fmt.Sprint(revision))
	for p := range model {
		if event.IsState {
			delete(model, p)
		}
	}
	for i := 0; event.IsState && i < 500; i++ {
		p := randomPath(dice)
		event.Nodes, model[p] = append(event.Nodes, Node{Path: p, Data: data}), CachedNode{Path: p, Data: data}
	}
	for i := dice.Intn(20); !event.IsState && i > 0; i-- {
		c := Change{Path: randomPath(dice), Revision: revision, Data: data, Kind: oneOf(dice, Created, Modified, Deleted, Granted)}
		if c.Kind == Modified && dice.Intn(2) == 0 {
			c.Cause, c.Data = CauseExpired, nil
			model[c.Path] = CachedNode{Path: c.Path, Data: model[c.Path].Data, Modified: revision}
		} else if c.Kind == Deleted {
			delete(model, c.Path)
		} else if c.Kind != Granted {
			model[c.Path] = CachedNode{Path: c.Path, Data: data, Modified: revision}
		}
		event.Changes = append(event.Changes, c)
	}
	return event
}

func checkSnapshot(t *testing.T, s Snapshot, nodes []CachedNode, p string) {
	var node CachedNode
	children := filter(nodes, func(n CachedNode) bool { return n.Path != "/" && path.Dir(n.Path) == p })
	for _, n := range filter(nodes, func(n CachedNode) bool { return n.Path == p }) {
		node = n
	}
	got, exists := s.Get(p)
	if !reflect.DeepEqual([]any{s.Nodes(), s.Children(p), got, exists}, []any{nodes, children, node, node.Path != ""}) {
		t.Errorf("revision %d differs from the model, for %s", s.Revision, p)
	}
}

func TestSnapshotsMatchAModelAndNeverChange(t *testing.T) {
	forSeeds(t, func(t *testing.T, dice *rand.Rand) {
		var s Snapshot
		var readers sync.WaitGroup
		model, finished := map[string]CachedNode{}, make(chan struct{})
		for revision := uint64(2); revision < 300; revision += 2 {
			s = s.after([]Event{randomEvent(dice, revision-1, model), randomEvent(dice, revision, model)})
			s, nodes, p := s, sortedValues(model), path.Dir(randomPath(dice))
			readers.Go(func() {
				checkSnapshot(t, s, nodes, p)
				<-finished
				checkSnapshot(t, s, nodes, p)
			})
		}
		close(finished)
		readers.Wait()
	})
}

type modelInstance struct {
	id, state, zone        string
	weight                 int
	isSuspect, isProtected bool
}

// randomChange also applies the change to the model. Most instances that it writes have the usual state.
func randomChange(dice *rand.Rand, count int, usual string, model map[string]modelInstance) Change {
	id := fmt.Sprint("i", dice.Intn(count))
	in, exists := model[id]
	c := Change{Path: "/s/" + id, Kind: Modified, Owner: 1}
	switch action := dice.Intn(5); {
	case action == 0:
		c.Kind = Deleted
		delete(model, id)
		return c
	case action == 1 && exists:
		c.Cause, in.isSuspect = CauseExpired, true
	default:
		state := oneOf(dice, usual, usual, usual, "critical")
		in = modelInstance{id, state, oneOf(dice, "near", "far", "filtered"), oneOf(dice, 1, 7, 65535), false, dice.Intn(20) == 0}
		c.Data = recordWith(fmt.Sprintf(`,"state":%q,"zone":%q,"weight":%d,"checks":[{"status":"critical","protected":%t}]`,
			in.state, in.zone, in.weight, in.isProtected))
	}
	model[id] = in
	return c
}

func usableIn(model map[string]modelInstance, hasBrake bool) []modelInstance {
	all := sortedValues(model)
	live := filter(all, func(in modelInstance) bool { return in.state == "passing" && !in.isSuspect })
	protected := len(filter(live, func(in modelInstance) bool { return in.isProtected }))
	suspects := len(filter(all, func(in modelInstance) bool { return in.isSuspect }))
	usesSilent := protected == len(live) || hasBrake && (protected > 0 || suspects >= 3 && suspects*100 > len(all)*20)
	return filter(all, func(in modelInstance) bool {
		return in.state == "passing" && in.zone != "filtered" && (usesSilent || !in.isSuspect && !in.isProtected)
	})
}

func checkPool(t *testing.T, p *pool, want []modelInstance) {
	instances, point := p.instances(), uint64(0)
	if len(instances) != len(want) || p.size() != len(want) {
		t.Fatalf("got %d instances, want %v", len(instances), want)
	}
	for i, in := range instances {
		w := want[i]
		if in.ID != w.id || in.Silent != (w.isSuspect || w.isProtected) || p.at(point) != in || p.at(point+uint64(w.weight)-1) != in {
			t.Fatalf("got %+v at %d, want %+v", in, point, w)
		}
		point += uint64(w.weight)
	}
	if p.weight() != point {
		t.Fatalf("the weight is %d, not %d", p.weight(), point)
	}
}

func TestCatalogMatchesAModel(t *testing.T) {
	forSeeds(t, func(t *testing.T, dice *rand.Rand) {
		c := catalog{path: "/s", targets: targets{zone: "near"}, filters: []instanceFilter{func(in Instance) bool { return in.Zone != "filtered" }}}
		for range 8 {
			model, count, checkEarlier := map[string]modelInstance{}, oneOf(dice, 4, 20, 200), func() {}
			c.apply(Event{IsState: true})
			for step := range 100 {
				for i := oneOf(dice, 0, 1, 1, 20); i > 0; i-- {
					c.apply(Event{Changes: []Change{randomChange(dice, count, []string{"passing", "critical"}[step/70], model)}})
				}
				hasBrake := step/10%2 == 1
				if c.service = (Stat{}); hasBrake {
					c.service = Stat{Kind: KindService, mode: 20}
				}
				got, want := c.usable(), usableIn(model, hasBrake)
				checkPool(t, got.preferred, filter(want, func(in modelInstance) bool { return in.zone == "near" }))
				checkEarlier()
				checkEarlier = func() { checkPool(t, got.all, want) }
			}
		}
	})
}

func numberedInstances(count int) (instances []*Instance) {
	for i := range count {
		instances = append(instances, &Instance{ID: fmt.Sprintf("%05d", i), Port: i, Weight: 1 + i%3, Zone: []string{"near", "far"}[i%2]})
	}
	return instances
}

func TestPicksAvoidWhatAModelAvoids(t *testing.T) {
	forSeeds(t, func(t *testing.T, dice *rand.Rand) {
		instances, b, began := numberedInstances(40), &balancer{}, time.Now()
		all, outcomes, failedAt := newTargets(instances, "near"), map[*Instance]uint16{}, map[*Instance]int{}
		for pick := 1; pick <= 3000; pick++ {
			isAvailable := func(in *Instance, count int) bool {
				return outcomes[in]&1 == 0 || pick-failedAt[in] > 1<<(3*bits.OnesCount16(outcomes[in]))+count
			}
			want := filter(instances, func(in *Instance) bool { return in.Zone == "near" && isAvailable(in, 20) })
			if want == nil {
				want = filter(instances, func(in *Instance) bool { return isAvailable(in, 40) })
			}
			got := b.pick(all, false)
			if want != nil && filter(want, func(in *Instance) bool { return in == got }) == nil && time.Since(began) < avoidMax {
				t.Fatalf("pick %d is %+v", pick, got)
			}
			if in := oneOf(dice, instances...); dice.Intn(30) == 0 {
				b.report(context.Background(), in, nil)
				outcomes[in] <<= 1
			} else if dice.Intn(2) == 0 {
				b.report(context.Background(), got, ErrTimeout)
				outcomes[got], failedAt[got] = outcomes[got]<<1|1, pick
			}
		}
	})
}

// Allocated bytes show a copy of everything, as time would, but they do not depend on the machine's load.
func TestOneChangeOrPickDoesNotCopyEverything(t *testing.T) {
	const count = 20000
	state, instances := Event{IsState: true}, numberedInstances(count)
	for _, in := range instances {
		state.Nodes = append(state.Nodes, Node{Path: "/s/" + in.ID, Data: recordWith("")})
	}
	s, c, b, all := Snapshot{}.after([]Event{state}), catalog{path: "/s"}, &balancer{}, newTargets(instances, "near")
	c.apply(state)
	c.usable()
	for _, in := range instances[1:] {
		b.report(context.Background(), in, ErrTimeout)
	}
	change := func(i int) Event {
		return Event{Changes: []Change{{Path: fmt.Sprint("/s/x", 1000+i), Kind: Created, Data: recordWith("")}}}
	}
	for name, step := range map[string]func(int){
		"snapshot": func(i int) { s = s.after([]Event{change(i)}) },
		"catalog":  func(i int) { c.apply(change(i)); c.usable() },
		"failure":  func(i int) { b.report(context.Background(), instances[1], ErrTimeout) },
		"pick":     func(int) { b.pick(all, false) },
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for i := range 2000 {
			step(i)
		}
		if runtime.ReadMemStats(&after); (after.TotalAlloc-before.TotalAlloc)/2000 > count {
			t.Errorf("%s: %d bytes each", name, (after.TotalAlloc-before.TotalAlloc)/2000)
		}
	}
}
