package synod

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

const (
	maxMembers    = 64
	sharedSamples = 4
)

var errNoLeader = errors.New("the member has no leader")

// A history counts the attempts at one address.
type history struct {
	dials      uint // selects the address of a name
	failures   int  // since the last connection
	leaderless int  // members without a leader, since any member had one
}

// A route knows the members' addresses, and how the latest attempts to reach them went.
type route struct {
	given    []string
	order    []string          // all addresses, the most promising first
	members  map[uint64]string // the advertised addresses
	problems map[string]error  // since the last connection
	history  map[string]*history
	size     int // of the ensemble; 0 if unknown
	cluster  string
	down     stopwatch
	slowness int // timeouts are doubled this many times
	slowed   time.Time

	roundTrip time.Duration // the moving average of the time from a request to its response
}

func newRoute(given []string) route {
	r := route{given: given, problems: map[string]error{}, history: map[string]*history{}}
	r.learn(nil)
	return r
}

type member struct {
	id            uint64
	peer, address string
}

func decodeMembers(result *wire.Fields) (members []member) {
	for result.More() && len(members) < maxMembers {
		f := result.Array()
		id, _, peer, address := f.Uint(), f.Str(), f.Str(), f.Str()
		members = append(members, member{id, peer, address})
	}
	return members
}

// learn replaces the advertised addresses. New ones get a random place in the order.
func (r *route) learn(members []member) {
	addresses := append([]string{}, r.given...)
	r.members, r.size = map[uint64]string{}, len(members)
	for _, m := range members {
		if m.address != "" {
			r.members[m.id] = m.address
			addresses = append(addresses, m.address)
		}
	}
	r.order = filter(r.order, func(address string) bool { return slices.Contains(addresses, address) })
	for _, address := range addresses {
		if !slices.Contains(r.order, address) {
			i := rand.IntN(len(r.order) + 1)
			r.order = append(append(r.order[:i:i], address), r.order[i:]...)
		}
	}
}

func (r *route) historyOf(address string) *history {
	if r.history[address] == nil {
		r.history[address] = &history{}
	}
	return r.history[address]
}

// countDial returns the number of earlier dials of address.
func (r *route) countDial(address string) uint {
	h := r.historyOf(address)
	h.dials++
	return h.dials - 1
}

// isShared reports whether address may lead to several members, like a load balancer.
func (r *route) isShared(address string) bool {
	advertisers := 0
	for _, advertised := range r.members {
		if advertised == address {
			advertisers++
		}
	}
	return slices.Contains(r.given, address) && advertisers != 1 && r.size != 1
}

// samples returns how many attempts at address must fail before that counts for all its members.
func (r *route) samples(address string) int {
	if r.isShared(address) && len(r.given) < sharedSamples {
		return sharedSamples / len(r.given)
	}
	return 1
}

func (r *route) onLeader() {
	for _, h := range r.history {
		h.leaderless = 0
	}
}

func (r *route) onDisconnect(address string, reason error) {
	for known, h := range r.history {
		if h.failures = 0; !slices.Contains(r.order, known) {
			delete(r.history, known)
		}
	}
	r.problems, r.down = map[string]error{}, stopwatch{}
	r.onFailure(address, reason)
}

func (r *route) onFailure(address string, reason error) {
	r.order = append(filter(r.order, func(other string) bool { return other != address }), address)
	r.problems[address] = reason
	r.down.start()
	h := r.historyOf(address)
	if h.failures++; reason == errNoLeader {
		h.leaderless++
	}
}

func (r *route) haveAllFailed() bool { return len(r.problems) >= len(r.order) }

func (r *route) isForeign(conn *conn) bool { return r.cluster != "" && conn.cluster != r.cluster }

// admit refuses a member of another ensemble while the known one may still answer, or unless DNS
// has confirmed its address: a remembered one may have passed to another host. It refuses a member
// without a leader until its address has shown no better one.
func (r *route) admit(conn *conn, isConfirmed bool, a *attempt) error {
	h, samples := r.historyOf(conn.address), r.samples(conn.address)
	mayFollow := isConfirmed && h.failures+1 >= samples &&
		slices.Contains(r.given, conn.address) && r.haveAllFailed() && r.down.exceeds(3*time.Second)
	switch {
	case conn.cluster == "":
		return errorf(ErrNoQuorum, "the ensemble has not formed yet")
	case r.isForeign(conn) && !mayFollow:
		return ErrWrongCluster
	case conn.away >= awayLimit && (h.leaderless == 0 || h.leaderless < samples && !a.isRepeat || samples > 1 && a.isUrgent):
		return errNoLeader
	}
	return nil
}

// misconfiguration returns an error that waiting will not cure, once every address has failed.
func (r *route) misconfiguration() error {
	for address, err := range r.problems {
		isSampled := r.historyOf(address).failures >= r.samples(address)
		if r.haveAllFailed() && isSampled && isAny(err, ErrUntrusted, ErrWrongProtocol) {
			return errorf(toError(err).Code, "%s", r.describe())
		}
	}
	return nil
}

func (r *route) describe() string {
	var parts []string
	for _, address := range r.order {
		problem := "no response yet"
		if err := r.problems[address]; err != nil {
			problem = err.Error()
		}
		parts = append(parts, address+": "+problem)
	}
	return strings.Join(parts, "; ")
}

func (r *route) noteRoundTrip(took time.Duration) {
	r.roundTrip = (7*orDefault(r.roundTrip, took) + took) / 8
}

func (r *route) scale(timeout time.Duration) time.Duration { return timeout << r.slowness }

func (r *route) slowDown() {
	if r.slowed = time.Now(); r.slowness < 3 {
		r.slowness++
	}
}

func (r *route) speedUp() {
	if r.slowness > 0 && time.Since(r.slowed) > r.scale(4*time.Second) {
		r.slowness, r.slowed = r.slowness-1, time.Now()
	}
}
