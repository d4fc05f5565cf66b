//go:build ignore

// The jobs of areas/native_clients.py in Go. See Program in harness.py.
package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	synod "example.org/synod.git/client/go"
)

var (
	ctx    = context.Background()
	value  = bytes.Repeat([]byte("x"), 100)
	client *synod.Client // of the current job
	others []*synod.Client
	path   string
	size   int
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func child(i int) string { return fmt.Sprint(path, "/", i) }

func each[T any](create func(int) T) (all []T) {
	for i := 0; i < size; i++ {
		all = append(all, create(i))
	}
	return all
}

func together(action func(int)) func() {
	return func() {
		var group sync.WaitGroup
		group.Add(size)
		for i := 0; i < size; i++ {
			go func(i int) { action(i); group.Done() }(i)
		}
		group.Wait()
	}
}

func nodeJob(name string) func() {
	large := bytes.Repeat([]byte("x"), size)
	switch name {
	case "get-a-value":
		return func() { must(client.Get(ctx, path)) }
	case "put-a-value":
		return func() { must(client.Put(ctx, path, large)) }
	case "stat-a-value":
		return func() { must(client.Get(ctx, path, synod.WithoutData())) }
	case "connect-and-close":
		return func() { other := must(synod.Dial(ctx, synod.Config{})); must(other.Session(ctx)); check(other.Close()) }
	case "get-among-siblings":
		return func() { must(client.Get(ctx, child(0))) }
	case "create-and-delete":
		return func() {
			must(client.Delete(ctx, must(client.Create(ctx, path+"/new-", value, synod.Sequential())).Path))
		}
	case "create-and-delete-parents":
		return func() {
			must(client.Create(ctx, path+strings.Repeat("/d", size), value, synod.WithParents()))
			must(client.Delete(ctx, path+"/d", synod.Recursive()))
		}
	case "list-with-data":
		return func() { must(client.List(ctx, path)) }
	case "list-without-data":
		return func() { must(client.List(ctx, path, synod.WithoutData())) }
	case "put-in-a-transaction":
		return func() {
			must(client.Txn(ctx, synod.Txn{Then: each(func(i int) synod.Op { return synod.OpPut(child(i), value) })}))
		}
	case "get-in-a-transaction":
		return func() {
			must(client.Txn(ctx, synod.Txn{Then: each(func(i int) synod.Op { return synod.OpGet(child(i)) })}))
		}
	case "put-concurrently":
		return together(func(i int) { must(client.Put(ctx, child(i), value)) })
	case "get-concurrently":
		return together(func(i int) { must(client.Get(ctx, child(i))) })
	}
	return watchJob(name, large)
}

func watchJob(name string, large []byte) func() {
	putAndSee := func(data []byte) func() {
		watch := must(client.Watch(ctx, path, synod.WithSubtree()))
		return func() { must(client.Put(ctx, path+"/new", data)); must(watch.Next(ctx)) }
	}
	switch name {
	case "watch-the-state":
		return func() {
			watch := must(client.Watch(ctx, path, synod.WithSubtree(), synod.WithInitialState()))
			must(watch.Next(ctx))
			check(watch.Close())
		}
	case "watch-a-change":
		return putAndSee(value)
	case "watch-a-large-change":
		return putAndSee(large)
	case "watch-beside-watches":
		each(func(i int) any { return must(client.Watch(ctx, child(i))) })
		return putAndSee(value)
	case "load-a-cache", "load-a-large-cache":
		return func() { check(must(client.NewCache(ctx, path)).Close()) }
	case "get-from-a-cache":
		cache, first := must(client.NewCache(ctx, path)), child(0)
		return func() { cache.Snapshot().Get(first) }
	case "list-from-a-cache", "list-ten-of-a-large-cache":
		cache := must(client.NewCache(ctx, path))
		return func() { cache.Snapshot().Children(path) }
	case "change-a-large-cache":
		cache := must(client.NewCache(ctx, path))
		return func() { changed := cache.Changed(); must(client.Put(ctx, path+"/5/5", value)); <-changed }
	}
	return queueJob(name, large)
}

// consume works on the queue with a client of its own, until the job is finished.
func consume(done chan<- struct{}) {
	other := must(synod.Dial(ctx, synod.Config{}))
	must(other.Session(ctx))
	others = append(others, other)
	go func(queue *synod.Queue) {
		for {
			claim, err := queue.Claim(ctx)
			if err != nil {
				return
			}
			must(claim.Ack(ctx))
			done <- struct{}{}
		}
	}(other.Queue(path))
}

func queueJob(name string, large []byte) func() {
	queue := client.Queue(path)
	putAndClaim := func(data []byte) func() {
		return func() { must(queue.Put(ctx, data)); must(must(queue.Claim(ctx)).Ack(ctx)) }
	}
	switch name {
	case "add-to-a-counter":
		return func() { must(client.Counter(path).Add(ctx, 1)) }
	case "put-and-take-an-item":
		return func() { must(queue.Put(ctx, value)); must(queue.Take(ctx)) }
	case "put-and-claim-an-item":
		return putAndClaim(value)
	case "claim-a-large-item":
		return putAndClaim(large)
	case "wait-to-claim-from-an-empty-queue":
		done := make(chan struct{})
		for range size {
			consume(done)
		}
		return func() { must(queue.Put(ctx, []byte("item"))); <-done }
	}
	return lockJob(name)
}

func lockJob(name string) func() {
	lock, holdLocks := path+"/lock", func() { each(func(i int) any { return must(client.Lock(ctx, child(i))) }) }
	switch name {
	case "grant-and-revoke-a-lease":
		each(func(int) any { return must(client.GrantLease(ctx, 10*time.Minute)) })
		return func() { check(must(client.GrantLease(ctx, time.Minute)).Revoke(ctx)) }
	case "lock-and-release":
		holdLocks()
		return func() { check(must(client.Lock(ctx, lock)).Unlock(ctx)) }
	case "lead-and-proclaim":
		holdLocks()
		return func() {
			term := must(client.Campaign(ctx, lock, value))
			check(term.Proclaim(ctx, value))
			check(term.Resign(ctx))
		}
	case "serve-a-term":
		holdLocks()
		return func() { check(client.Lead(ctx, lock, value, func(context.Context, *synod.Term) error { return nil })) }
	case "pass-a-lock-through-all":
		return together(func(int) { check(client.WithLock(ctx, lock, func(context.Context, *synod.Lock) error { return nil })) })
	case "find-the-leader":
		return func() { must(client.Leader(ctx, lock)) }
	case "observe-the-leader":
		return func() { watch := must(client.WatchLeader(ctx, lock)); must(watch.Next(ctx)); check(watch.Close()) }
	case "proclaim-to-an-observer":
		term, watch, count := must(client.Campaign(ctx, lock, value)), must(client.WatchLeader(ctx, lock)), 0
		must(watch.Next(ctx))
		return func() { count++; check(term.Proclaim(ctx, []byte(fmt.Sprint(count)))); must(watch.Next(ctx)) }
	}
	return discoveryJob(name)
}

func discoveryJob(name string) func() {
	register := func(i int) *synod.Registration {
		return must(client.Register(ctx, "web", synod.Instance{Address: "10.0.0.2", Port: 1 + i}))
	}
	resolve := func() *synod.Resolver { return must(client.NewResolver(ctx, "web", synod.PreferZone("near"))) }
	switch name {
	case "register-and-deregister":
		return func() { check(register(0).Deregister(ctx)) }
	case "update-a-registration":
		first := each(register)[0]
		return func() { check(first.Update(ctx, func(in *synod.Instance) { in.Weight ^= 1 })) }
	case "list-services":
		return func() { must(client.Services(ctx)) }
	case "load-a-resolver":
		return func() { check(resolve().Close()) }
	}
	return resolverJob(name, resolve())
}

func resolverJob(name string, resolver *synod.Resolver) func() {
	pick := func() { must(resolver.Pick()) }
	failToConnect := func() { _, _ = resolver.DialContext(ctx, "tcp", "") }
	switch name {
	case "change-an-instance-and-pick":
		return func() {
			changed := resolver.Changed()
			must(client.Put(ctx, "/services/web/5", []byte(`{"address":"10.0.0.2","port":80}`)))
			<-changed
			pick()
		}
	case "list-instances":
		return func() { resolver.Instances() }
	case "pick-by-weighted":
		return pick
	case "request-through-a-resolver":
		web := http.Client{Transport: resolver.Transport(nil)}
		return func() { body := must(web.Get("http://web/livez")).Body; must(io.ReadAll(body)); check(body.Close()) }
	case "connect-to-a-failed-zone":
		return failToConnect
	case "pick-in-a-failed-zone":
		for i := 0; i < 8; i++ { // the pause then lasts for ten seconds
			failToConnect()
		}
		return pick
	}
	panic("no job " + name)
}

func main() {
	var operation func()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); fmt.Println("ok") {
		var name string
		switch command, rest, _ := strings.Cut(lines.Text(), " "); command {
		case "prepare":
			must(fmt.Sscan(rest, &name, &size, &path))
			client = must(synod.Dial(ctx, synod.Config{RequestTimeout: 2 * time.Minute}))
			operation = nodeJob(name)
		case "run":
			var count int
			for must(fmt.Sscan(rest, &count)); count > 0; count-- {
				operation()
			}
		default:
			operation = nil
			for _, each := range append(others, client) {
				check(each.Close())
			}
			others = nil
		}
	}
}
