package synod_test

import (
	"strings"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
	"example.org/synod.git/client/go/internal/wire"
)

// A sharedInstance is registered by several clients with the same address and port.
type sharedInstance struct {
	t        *testing.T
	operator *synod.Client
	service  string
	path     string
}

func setUpShared(t *testing.T) sharedInstance {
	c, path := setUp(t)
	return sharedInstance{t, c, path[1:], "/services" + path + "/a"}
}

func (s sharedInstance) registerWith(c *synod.Client, options ...synod.RegisterOption) *synod.Registration {
	return must(c.Register(ctx, s.service, synod.Instance{ID: "a", Address: "host", Port: 80}, options...))
}

func (s sharedInstance) register(options ...synod.RegisterOption) *synod.Registration {
	return s.registerWith(dial(s.t, member.Config()), options...)
}

func (s sharedInstance) data() string {
	node, _ := s.operator.Get(ctx, s.path)
	return string(node.Data)
}

func reaches(t *testing.T, r *synod.Registration, want synod.RegistrationState) {
	t.Helper()
	eventually(t, func() bool { state, _ := r.State(); return state == want })
}

func TestAStandbyUndoesNeitherADrainNorARemoval(t *testing.T) {
	s := setUpShared(t)
	first, second, third := s.register(), s.register(), s.register()
	command(t, "service", "drain", s.service, "a")
	receive(t, first.Drained())
	receive(t, second.Drained())
	is(t, third.Drain(ctx), nil)
	is(t, third.Deregister(ctx), nil)
	eventually(t, func() bool { return strings.Contains(s.data(), `"undrained_state":"passing"`) })
	must(s.operator.Delete(ctx, s.path))
	for _, r := range []*synod.Registration{first, second} {
		receive(t, r.Done())
		is(t, r.Err(), synod.ErrRemoved)
	}
}

func TestAStandbyIgnoresTheOwnersOwnDrain(t *testing.T) {
	s := setUpShared(t)
	first, second := s.register(), s.register()
	is(t, second.Drain(ctx), nil)
	is(t, second.Deregister(ctx), nil)
	reaches(t, first, synod.RegistrationActive)
	equal(t, first.Instance().Health, synod.Passing)
}

func TestARegistrationWithoutStandbyEnds(t *testing.T) {
	s := setUpShared(t)
	unwilling := s.register(synod.WithoutStandby())
	s.register()
	receive(t, unwilling.Done())
	is(t, unwilling.Err(), synod.ErrTakenOver)
}

func TestASuccessorIsDrainedWhenRegisterReturns(t *testing.T) {
	s := setUpShared(t)
	s.register()
	command(t, "service", "drain", s.service, "a")
	equal(t, s.register().Instance().Health, synod.Draining)
}

func TestAStandbyMakesItselfKnownAndTakesOverFromAFailingOwner(t *testing.T) {
	s := setUpShared(t)
	r := s.register()
	own := func(fields string) {
		must(s.operator.Put(ctx, s.path, []byte(`{"address":"host","port":80,`+fields+`}`), synod.Ephemeral()))
	}
	own(`"unknown":[1.0,"<"],"sharing":{"expected":true}`)
	eventually(t, func() bool {
		return strings.Contains(s.data(), `"sharing":{"expected":true,"standby":true},"unknown":[1.0,"<"]`)
	})
	reaches(t, r, synod.RegistrationStandby)
	own(`"state":"critical","sharing":{"expected":true,"standby":true}`)
	reaches(t, r, synod.RegistrationActive)
}

func TestAStandbyWaitsForItsWatchToExplainADeletion(t *testing.T) {
	s := setUpShared(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	r := s.registerWith(c)
	s.register()
	reaches(t, r, synod.RegistrationStandby)
	relay.filter(func(f *frame) bool { return f.kind != wire.Event })
	must(s.operator.Delete(ctx, s.path))
	is(t, r.Update(briefly(t), func(in *synod.Instance) { in.Weight++ }), synod.ErrTimeout)
	relay.restart(member.Endpoint(), nil)
	receive(t, r.Done())
	is(t, r.Err(), synod.ErrRemoved)
	equal(t, s.data(), "")
}

func TestWorkersThatDrainLeaveTheInstanceToTheOthers(t *testing.T) {
	s := setUpShared(t)
	standby, last, owner := s.register(), s.register(), s.register()
	reaches(t, last, synod.RegistrationStandby)
	watch := must(s.operator.Watch(ctx, s.path))
	for _, r := range []*synod.Registration{standby, owner} {
		is(t, r.Drain(ctx), nil)
		receive(t, r.Drained())
		is(t, r.Deregister(ctx), nil)
	}
	reaches(t, last, synod.RegistrationActive)
	for until := must(s.operator.Get(ctx, s.path)).Modified; ; {
		event := must(watch.Next(ctx))
		for _, change := range event.Changes {
			equal(t, strings.Contains(string(change.Data), `"state":"passing"`), true)
		}
		if event.Revision >= until {
			break
		}
	}
	is(t, last.Drain(ctx), nil)
	equal(t, strings.Contains(s.data(), `"state":"draining"`), true)
}

func TestALateStandbyTakesTheRecordOfAnOwnerThatDrains(t *testing.T) {
	s := setUpShared(t)
	c, relay := dialRelay(t, member.Endpoint(), time.Minute)
	late, owner := s.registerWith(c), s.register()
	reaches(t, late, synod.RegistrationStandby)
	relay.cut()
	is(t, owner.Drain(ctx), nil)
	relay.heal()
	reaches(t, late, synod.RegistrationActive)
	equal(t, strings.Contains(s.data(), `"state":"passing"`), true)
}
