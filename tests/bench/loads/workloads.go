// The workloads, which are the same for all clients.

package main

import (
	"fmt"
	"log"
	"math/rand"
	"os"
	"strings"
	"sync"
	"time"
)

var workloads = map[string]func(){
	"ready":         ready,
	"storm":         storm,
	"deploy":        deploy,
	"push":          push,
	"children":      children,
	"load":          load,
	"locks":         newLocks,
	"handoffs":      handOffs,
	"writes":        scatteredWrites,
	"counter":       additions,
	"queue":         queueItems,
	"fill-children": func() { fill("/children", *size, 256) },
	"fill-load":     func() { fill("/load", folderSize, 128) },
	"fill-writes":   func() { fill("/writes", folderSize, 256) },
}

const folderSize = 1000

func text(size int) []byte {
	letters := make([]byte, size)
	for i := range letters {
		letters[i] = byte('a' + rand.Intn(26))
	}
	return letters
}

// record is what clients without a library for discovery store for an instance.
func record(id string) string {
	return `{"id":"` + id + `","address":"10.1.2.3","port":8080,"tags":["http","prod"],"meta":{"version":"1.2.3"}}`
}

// servicePath is the parent of these records.
func servicePath(service string) string { return "/instances/" + service }

func isFresh(id string) bool { return strings.HasPrefix(id, "new-") }

// A view is such a client's copy of a service.
type view struct {
	sync.Mutex
	ids map[string]bool
}

func newView() *view { return &view{ids: map[string]bool{}} }

func (v *view) set(id string, isPresent bool) {
	v.Lock()
	defer v.Unlock()
	if isPresent {
		v.ids[id] = true
	} else {
		delete(v.ids, id)
	}
}

func (v *view) count() (all, fresh int) {
	v.Lock()
	defer v.Unlock()
	for id := range v.ids {
		if isFresh(id) {
			fresh++
		}
	}
	return len(v.ids), fresh
}

func awaitAll(counters []counter, wantAll, wantFresh int) {
	for _, count := range counters {
		for all, fresh := count(); all != wantAll || fresh != wantFresh; all, fresh = count() {
			time.Sleep(time.Millisecond)
		}
	}
}

// ready writes at each member.
func ready() {
	for i, c := range openMany(3) {
		c.fill([]string{fmt.Sprint("/ready", unique, numberOf(i))}, text(1))
	}
}

// storm starts all clients at once.  Each joins a service of 20 instances, and follows another until that is complete.
func storm() {
	const instances = 20
	services := (*size + instances - 1) / instances
	counters := make([]counter, share(services*instances))
	name := func(i int) string { return fmt.Sprint("s", unique, "-", i%services) }
	once(func() {
		first := open(0)
		each(services, 20, func(i int) { first.mkdir(servicePath(name(i))) })
	})
	reportTime(func() {
		each(len(counters), len(counters), func(i int) {
			number := numberOf(i)
			c := open(number)
			c.register(name(number), fmt.Sprint("new-", number))
			counters[i] = c.follow(name(number + 1))
		})
		awaitAll(counters, instances, instances)
	})
}

// deploy replaces the 200 instances of a service, 50 at a time, until all followers know the new ones.
func deploy() {
	const instances = 200
	service, owners, deregister := "web"+unique, openMany(instances), make([]func(), share(instances))
	once(func() { owners[0].mkdir(servicePath(service)) })
	each(len(owners), share(10), func(i int) { deregister[i] = owners[i].register(service, fmt.Sprint("old-", numberOf(i))) })
	meet()
	counters := make([]counter, share(*size))
	each(len(counters), share(20), func(i int) { counters[i] = open(numberOf(i)).follow(service) })
	awaitAll(counters, instances, 0)
	time.Sleep(200 * time.Millisecond)
	reportTime(func() {
		each(len(owners), share(50), func(i int) {
			owners[i].register(service, fmt.Sprint("new-", numberOf(i)))
			deregister[i]()
		})
		awaitAll(counters, instances, instances)
	})
}

// push writes one value of 300 KB, and waits until all watchers have it.
func push() {
	var writer client
	path, value := "/config"+unique, text(300000)
	once(func() {
		writer = open(0)
		writer.fill([]string{path}, text(10))
		time.Sleep(200 * time.Millisecond) // some watchers read locally
	})
	var waiting sync.WaitGroup
	waiting.Add(share(*size))
	each(share(*size), share(50), func(i int) {
		var arrival sync.Once
		open(numberOf(i)).watch(path, func(received int) {
			if received >= len(value) {
				arrival.Do(waiting.Done)
			}
		})
	})
	time.Sleep(300 * time.Millisecond)
	reportTime(func() {
		if writer != nil {
			writer.put(path, value)
		}
		waiting.Wait()
	})
}

func newLocks() {
	clients, root := openMany(64), "/locks"+unique
	once(func() { clients[0].mkdir(root) })
	reportRate(len(clients), func(worker int) bool {
		clients[worker].lock(fmt.Sprintf("%s/job-%016x", root, rand.Uint64()))()
		return true
	})
	if c, isZooKeeper := clients[0].(*zookeeper); isZooKeeper { // it would remove the empty containers during later turns
		once(func() { c.deleteChildren(root) })
	}
}

// handOffs counts how often one lock passes to another client.
func handOffs() {
	clients, path := openMany(64), "/lock"+unique
	reportRate(len(clients), func(worker int) bool {
		defer clients[worker].lock(path)()
		number := int64(numberOf(worker))
		return shared.holder.Swap(number) != number
	})
}

func folder(root string, number int) string { return fmt.Sprintf("%s/d%03d", root, number) }

func key(root string, perFolder, i int) string {
	return fmt.Sprintf("%s/key-%07d", folder(root, i/perFolder), i)
}

func fill(root string, perFolder, valueSize int) {
	const batch = 50
	const writers = 16
	clients, value := openMany(writers), text(valueSize)
	once(func() { each((*size+perFolder-1)/perFolder, 1, func(i int) { clients[0].mkdir(folder(root, i)) }) })
	each(len(clients), len(clients), func(writer int) {
		for first := numberOf(writer) * batch; first < *size; first += writers * batch {
			var paths []string
			for i := first; i < first+batch && i < *size; i++ {
				paths = append(paths, key(root, perFolder, i))
			}
			clients[writer].fill(paths, value)
		}
	})
}

func expectAll(count int) {
	if count != *size {
		log.Fatalf("got %d of %d nodes", count, *size)
	}
}

func children() {
	clients := openMany(3)
	reportRate(len(clients), func(worker int) bool {
		count := 0
		clients[worker].(*zookeeper).eachChild(folder("/children", 0), func([]byte) { count++ })
		expectAll(count)
		return true
	})
}

func load() {
	task := func() {}
	once(func() {
		c := open(os.Getpid())
		task = func() { expectAll(c.load("/load")) }
	})
	reportTime(task)
}

// isKey tells the nodes that fill has written from their folders.
func isKey(path string) bool { return strings.Contains(path, "/key-") }

func scatteredWrites() {
	clients, value := openMany(8), text(256)
	reportRate(share(64), func(worker int) bool {
		clients[worker%len(clients)].put(key("/writes", folderSize, rand.Intn(*size)), value)
		return true
	})
}
