package synod_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
)

func TestNodes(t *testing.T) {
	c, path := setUp(t)
	is(t, errOf(c.Create(ctx, path+"/a", nil)), synod.ErrNoParent)
	created := must(c.Create(ctx, path+"/a", []byte{}, synod.WithParents()))
	equal(t, errOf(c.Create(ctx, path, nil)).Error(), "synod: create "+path+": the node already exists")
	equal(t, must(c.Get(ctx, path, synod.Local())).Data, nil)
	node := must(c.Get(ctx, path+"/a", synod.AtLeast(created.Revision)))
	equal(t, []any{node.Name(), node.Data, node.Created}, []any{"a", []byte{}, created.Revision})
	set := must(c.Set(ctx, node.Path, []byte("x"), synod.IfUnchanged(node), synod.WithPrevious()))
	equal(t, []any{set.Version, set.Node.Stat}, []any{uint64(1), node.Stat})
	is(t, errOf(c.Set(ctx, node.Path, nil, synod.IfUnchanged(node))), synod.ErrConflict)
	node = must(c.Get(ctx, node.Path, synod.WithoutData()))
	equal(t, []int{node.Size, len(node.Data)}, []int{1, 0})
	equal(t, must(c.Create(ctx, path+"/b", nil, synod.Sequential(), synod.Ephemeral())).Path, path+"/b0000000001")
	must(c.Put(ctx, path+"/c", nil, synod.WithTTL(time.Hour)))
	must(c.Put(ctx, path+"/d", nil, synod.Container()))
	all := must(c.List(ctx, path)).Children
	equal(t, []any{all[1].Owner, all[2].TTL, all[3].Kind}, []any{must(c.Session(ctx)).ID(), time.Hour, synod.KindContainer})
	is(t, errOf(c.Delete(ctx, path)), synod.ErrNotEmpty)
	equal(t, must(c.Delete(ctx, path, synod.Recursive())).Deleted, 5)
	is(t, errOf(c.Get(ctx, path)), synod.ErrNotFound)
}

func TestBadInputLeavesTheSessionUsable(t *testing.T) {
	c, path := setUp(t)
	session := must(c.Session(ctx))
	for _, bad := range []string{"", "a", "/\xff", "/a//b", "/a/", "/\x00"} {
		is(t, errOf(c.Put(ctx, bad, nil)), synod.ErrBadPath)
		is(t, errOf(c.List(ctx, bad)), synod.ErrBadPath)
		is(t, errOf(c.Watch(ctx, bad)), synod.ErrBadPath)
		is(t, errOf(c.Lock(ctx, bad)), synod.ErrBadPath)
	}
	is(t, errOf(c.Put(ctx, path, make([]byte, 1<<20+1))), synod.ErrTooLarge)
	is(t, errOf(c.Put(ctx, path, make([]byte, 2<<20))), synod.ErrTooLarge)
	for _, err := range []error{
		errOf(c.Set(ctx, path, nil, synod.Ephemeral())), errOf(c.Put(ctx, path, nil, synod.Recursive())),
		errOf(c.Put(ctx, path, nil, synod.Ephemeral(), synod.Container())), errOf(c.Put(ctx, path, nil, synod.WithTTL(-1))),
		errOf(c.Put(ctx, path, nil, synod.WithLease(0))), errOf(c.Txn(ctx, synod.Txn{Then: make([]synod.Op, 1)})),
		errOf(c.Lock(ctx, path, synod.WithHolders(-1))), errOf(c.GrantLease(ctx, 10)),
		errOf(c.Campaign(ctx, path, nil, synod.Shared())), errOf(c.Watch(ctx, path, synod.AfterRevision(1<<50))),
	} {
		is(t, err, synod.ErrBadArgument)
	}
	equal(t, errOf(c.Put(ctx, path, nil, synod.Guard{})) != nil, true)
	equal(t, must(c.Put(ctx, path, nil)).Version, 0)
	equal(t, c.Status().Session, session.ID())
}

func TestTransactions(t *testing.T) {
	c, path := setUp(t)
	txn := synod.Txn{
		If:   []synod.Condition{synod.IfMissing(path)},
		Then: []synod.Op{synod.OpCreate(path, []byte("a")), synod.OpCheck(path, synod.IfData("", []byte("a")), synod.IfExists("/"))},
		Else: []synod.Op{synod.OpGet(path)},
	}
	equal(t, must(c.Txn(ctx, txn)).Succeeded, true)
	equal(t, string(must(c.Txn(ctx, txn)).Results[0].Node.Data), "a")
	txn.Else = []synod.Op{synod.OpDelete(path), synod.OpSet(path, nil)}
	err, failed := errOf(c.Txn(ctx, txn)), new(synod.TxnError)
	is(t, err, synod.ErrNotFound)
	equal(t, errors.As(err, &failed) && failed.InElse && failed.Index == 1, true)
	must(c.Get(ctx, path))
}

func TestLargeListingsStatesAndBacklogs(t *testing.T) {
	c, path := setUp(t)
	must(c.Create(ctx, path, nil))
	unread := must(c.Watch(ctx, path, synod.WithSubtree()))
	for i := range 8 {
		must(c.Put(ctx, fmt.Sprint(path, "/", i), make([]byte, 700<<10)))
	}
	equal(t, len(must(c.List(ctx, path)).Children), 8)
	equal(t, len(must(must(c.Watch(ctx, path, synod.WithChildren(), synod.WithInitialState())).Next(ctx)).Nodes), 9)
	for i := 0; i < 8; {
		for _, change := range must(unread.Next(ctx)).Changes {
			equal(t, change.Path, fmt.Sprint(path, "/", i))
			i++
		}
	}
	is(t, errOf(unread.Next(briefly(t))), synod.ErrTimeout)
	unread.Close()
	is(t, errOf(unread.Next(ctx)), synod.ErrClosed)
}

func TestLeaseOutlivesItsClient(t *testing.T) {
	c, path := setUp(t)
	first := dial(t, member.Config())
	granted := must(first.GrantLease(ctx, time.Minute))
	must(first.Put(ctx, path, nil, synod.WithLease(granted.ID())))
	first.Close()
	is(t, granted.Err(), synod.ErrClosed)
	kept := must(c.KeepLease(ctx, granted.ID()))
	equal(t, must(c.Get(ctx, path)).Owner, kept.ID())
	is(t, must(dial(t, member.Config()).KeepLease(ctx, kept.ID())).Revoke(ctx), nil)
	receive(t, kept.Context().Done())
	is(t, kept.Err(), synod.ErrNoLease)
	is(t, errOf(c.KeepLease(ctx, kept.ID())), synod.ErrNoLease)
}

func TestDetachAlsoStopsAnEarlierRenewalOfTheLease(t *testing.T) {
	c, _ := setUp(t)
	granted := must(c.GrantLease(ctx, time.Hour))
	must(c.KeepLease(ctx, granted.ID())).Detach()
	receive(t, granted.Done())
	is(t, granted.Err(), synod.ErrClosed)
}

func TestRevokeOutlastsItsContext(t *testing.T) {
	c, path := setUp(t)
	must(c.Create(ctx, path, nil))
	first, second := must(c.GrantLease(ctx, time.Hour)), must(c.GrantLease(ctx, time.Hour))
	must(c.Put(ctx, path+"/a", nil, synod.WithLease(first.ID())))
	must(c.Put(ctx, path+"/b", nil, synod.WithLease(second.ID())))
	is(t, first.Revoke(first.Context()), nil)
	is(t, first.Context().Err(), context.Canceled)
	_ = second.Revoke(first.Context())
	eventually(t, func() bool { return children(c, path) == 0 })
}

func TestReadOfAMissingNodeIsAStartingPoint(t *testing.T) {
	c, path := setUp(t)
	node, _ := c.Get(ctx, path)
	listing, _ := c.List(ctx, path)
	must(c.Create(ctx, path+"-other", nil))
	is(t, errOf(c.Put(ctx, path+"-other", nil, synod.IfUnchanged(node))), nil)
	must(c.Put(ctx, path, nil, synod.IfUnchanged(node)))
	is(t, errOf(c.Put(ctx, path, nil, synod.IfUnchanged(node))), synod.ErrConflict)
	equal(t, listing.Revision >= node.Revision, true)
}

// It is not parallel, because it counts the allocations of the whole process.
func TestLargeWritesReuseTheirFrames(t *testing.T) {
	c, path := must(synod.Dial(ctx, synod.Config{})), "/"+t.Name()
	defer c.Close()
	const size, count = 300_000, 60
	var before, after runtime.MemStats
	data := make([]byte, size)
	runtime.ReadMemStats(&before)
	for range count {
		must(c.Put(ctx, path, data))
	}
	// Each call copies its data once. A frame for each would double that.
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 1.9*size*count {
		t.Errorf("each put has allocated %d bytes", (after.TotalAlloc-before.TotalAlloc)/count)
	}
	concurrently(8, func(i int) {
		own, data := fmt.Sprint(path, "/", i), bytes.Repeat([]byte{byte(i)}, size>>(i%2*10)+i)
		must(c.Put(ctx, own, data))
		if !bytes.Equal(must(c.Get(ctx, own)).Data, data) {
			t.Error("the data differs at", own)
		}
	})
	must(c.Delete(ctx, path, synod.Recursive()))
}
