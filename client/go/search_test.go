package synod

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// runSearch follows the schedule for 3.4 s of virtual time. Each attempt stays silent, or fails at once.
func runSearch(c *Client, isSilent func(*attempt) bool) {
	s := newSearch(&c.route)
	for now := time.Duration(0); now < 3400*time.Millisecond; {
		c.updateSearch(s, now)
		target, at := s.next()
		if at > now {
			now = at
			continue
		}
		a := &attempt{target: target, began: now, cancel: func() {}}
		if s.begin(a); !isSilent(a) {
			s.fail(a, now)
		}
	}
}

func TestScheduleOfSilentAttempts(t *testing.T) {
	list, balancer := []string{"a:1", "b:1", "c:1"}, []string{"balancer:1"}
	members := []member{{id: 1, address: "a:1"}, {id: 2, address: "b:1"}, {id: 3, address: "c:1"}}
	for name, test := range map[string]struct {
		given                  []string
		members                []member // those that are not given refuse connections
		late, session, timeout time.Duration
		want                   string
	}{
		"list":               {given: list, want: "[0s 1s 3s]"},
		"balancer":           {given: balancer, members: members, want: "[0s 1s 3s]"},
		"busy process":       {given: list, late: 100 * time.Millisecond, want: "[0s]"},
		"short timeout":      {given: list, late: time.Second, timeout: time.Second, want: "[0s 250ms 750ms]"},
		"holder with a list": {given: list, members: members, session: 4 * time.Second, want: "[0s 1s 1.75s 2.75s]"},
		"holder at a balancer": {given: balancer, members: members, session: 4 * time.Second,
			want: "[0s 250ms 500ms 750ms 1s 1.25s 1.5s 1.75s 2.75s]"},
	} {
		c := &Client{route: newRoute(test.given), late: test.late, dialDeadline: test.timeout, session: &session{}}
		c.session.deadline.Store(int64(test.session))
		c.route.learn(test.members)
		c.route.onFailure(test.given[0], ErrClosed)
		var starts []time.Duration
		runSearch(c, func(a *attempt) bool {
			isGiven := slices.Contains(test.given, a.target.address)
			if isGiven {
				starts = append(starts, a.began)
			}
			return isGiven
		})
		if fmt.Sprint(starts) != test.want {
			t.Errorf("%s: attempts at %v, want %s", name, starts, test.want)
		}
	}
}

func TestSilentAdvertisedAddressesDoNotDelayABalancer(t *testing.T) {
	const balancer = "balancer:1"
	var members []member
	for id := uint64(1); id <= 5; id++ {
		members = append(members, member{id: id, address: fmt.Sprint("member:", id)})
	}
	for remaining, want := range map[time.Duration]string{
		0:               "[1s 3s] [0s 1s 3s]",
		4 * time.Second: "[250ms 500ms 750ms 1s 1.25s 1.5s 1.75s 2.75s] [0s 250ms 500ms 750ms 1s 2s 2.25s 2.5s]",
	} {
		c := &Client{route: newRoute([]string{balancer}), session: &session{}}
		c.session.deadline.Store(int64(remaining))
		c.route.learn(members)
		c.route.onFailure(balancer, ErrClosed)
		starts := map[bool][]time.Duration{}
		runSearch(c, func(a *attempt) bool {
			starts[a.target.isShared] = append(starts[a.target.isShared], a.began)
			return true
		})
		if got := fmt.Sprint(starts[true], starts[false]); got != want {
			t.Errorf("with a session of %v: attempts at %s, want %s", remaining, got, want)
		}
	}
}

func TestBusyProcessWaitsLongerUnlessADeadlineIsNear(t *testing.T) {
	const far, near = time.Hour, 6 * time.Second
	for name, test := range map[string]struct {
		late, session, call time.Duration
		searches            bool
	}{
		"idle process":  {0, far, far, true},
		"busy process":  {time.Second, far, far, false},
		"short session": {time.Second, near, far, true},
		"short call":    {time.Second, far, near, true},
	} {
		c, now := silentFor(3*time.Second), uptime()
		c.late = test.late
		c.session.deadline.Store(int64(now + test.session))
		c.conn.sendCall(&call{deadline: time.Now().Add(test.call)})
		if c.checkConnection(now, 0); c.conn == nil || (c.conn.search != nil) != test.searches {
			t.Errorf("%s: connected: %v, problem: %v", name, c.conn != nil, c.problem())
		}
	}
}

func TestOneMemberDoesNotDecideForASharedEndpoint(t *testing.T) {
	const address = "balancer:1"
	leaderless, untrusted := newRoute([]string{address}), newRoute([]string{address})
	for i := 0; i <= sharedSamples; i++ {
		err := leaderless.admit(&conn{address: address, cluster: "id", away: time.Minute}, true, &attempt{})
		if isLast := i == sharedSamples; (err == nil) != isLast || (untrusted.misconfiguration() != nil) != isLast {
			t.Errorf("after %d failures: %v and %v", i, err, untrusted.misconfiguration())
		}
		leaderless.onFailure(address, err)
		untrusted.onFailure(address, ErrUntrusted)
	}
	if leaderless.admit(&conn{address: address, cluster: "id", away: time.Minute}, true, &attempt{isUrgent: true}) == nil {
		t.Error("a client whose session is about to expire accepts a member without a leader")
	}
}
