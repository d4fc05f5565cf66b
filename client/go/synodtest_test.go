package synod_test

import (
	"testing"

	"example.org/synod.git/client/go/synodtest"
)

func TestExpireSessionEndsOnlyThatSession(t *testing.T) {
	own := synodtest.Start(t)
	c, other := dial(t, own.Config()), dial(t, own.Config())
	if own.ExpireSession(ctx, c) == nil {
		t.Fatal("a client without a session was accepted")
	}
	lost, kept := must(c.Lock(ctx, "/lost")), must(other.Lock(ctx, "/kept"))
	t.Setenv("SYNOD_CREDENTIALS", "/missing")
	if err := own.ExpireSession(ctx, c); err != nil {
		t.Fatal(err)
	}
	if _, err := other.Put(ctx, "/data", nil, lost.Guard()); err == nil {
		t.Error("the lock has outlasted its session")
	}
	must(other.Put(ctx, "/data", nil, kept.Guard()))
	<-lost.Context().Done()
}
