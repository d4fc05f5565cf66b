// Counters and queues, through the recipes that libsynod and etcd's Go client provide.  Recipes.java does the same
// through Curator.

package main

import (
	"fmt"
	"log"
	"sync"
	"sync/atomic"
)

type recipes interface {
	add(path string, delta int64) (sum int64)
	enqueue(path, item string)
	dequeue(path string) (item string) // waits for one
}

func additions() {
	clients, path := openMany(*size), "/counter"+unique
	var added atomic.Int64
	reportRate(len(clients), func(worker int) bool {
		clients[worker].(recipes).add(path, 1)
		added.Add(1)
		return true
	})
	if sum := clients[0].(recipes).add(path, 0); sum != added.Load() {
		log.Fatalf("the counter is %d after %d additions", sum, added.Load())
	}
}

// In queueItems each client puts an item and then takes one.  So the queue stays short, which matters to the recipes
// that read all of it for each item.
func queueItems() {
	clients, path := openMany(*size), "/queue"+unique
	var numbers atomic.Int64
	var queued sync.Map
	reportRate(len(clients), func(worker int) bool {
		item := fmt.Sprintf("%0256d", numbers.Add(1))
		queued.Store(item, true)
		clients[worker].(recipes).enqueue(path, item)
		// As many are taken as put, so a lost item makes a client wait until the turn fails.
		if _, wasQueued := queued.LoadAndDelete(clients[worker].(recipes).dequeue(path)); !wasQueued {
			log.Fatal("an item was delivered twice, or never put")
		}
		return true
	})
}
