package synod_test

import (
	"fmt"
	"strings"
	"testing"

	synod "example.org/synod.git/client/go"
)

// runUntil runs a function that defers stop, and then panics or returns.
func runUntil(panics bool, stop func()) {
	defer func() { _ = recover() }()
	defer func() { stop() }()
	if panics {
		panic("the database is gone")
	}
}

func TestADrainOutlastsOnlyAPanic(t *testing.T) {
	for _, test := range []struct{ isDrained, panics, deregisters, closes bool }{
		{true, true, false, true}, {true, true, true, true}, {true, true, true, false},
		{true, false, false, true}, {true, false, true, false}, {false, true, false, true},
		{false, true, true, false}, {false, false, false, true},
	} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			s, c := setUpShared(t), dial(t, member.Config())
			r := s.registerWith(c)
			if test.isDrained {
				command(t, "service", "drain", s.service, "a")
				receive(t, r.Drained())
			}
			runUntil(test.panics, func() {
				if test.deregisters {
					is(t, r.Deregister(ctx), nil)
				}
				if test.closes {
					is(t, c.Close(), nil)
				}
			})
			stays := test.isDrained && test.panics
			equal(t, s.data() != "", stays)
			equal(t, strings.Contains(s.data(), `"undrained_state":"critical"`), stays)
			equal(t, must(s.operator.Get(ctx, "/services/"+s.service)).Token == 1, test.panics && !stays)
			if test.closes {
				c = dial(t, member.Config())
			}
			successor := s.registerWith(c)
			equal(t, successor.Instance().Health == synod.Draining, stays)
			equal(t, strings.Contains(s.data(), `"state":"draining"`), stays)
		})
	}
}
