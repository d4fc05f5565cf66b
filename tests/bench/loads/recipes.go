// Counters and queues, through the recipes that libsynod and etcd's Go client provide.  Recipes.java does the same
// through Curator.

package main

import (
	"fmt"
	"log"
	"strconv"
)

type recipes interface {
	add(path string, delta int64) (sum int64)
	enqueue(path, item string)
	dequeue(path string) (item string) // waits for one
}

func additions() {
	clients, path := openMany(*size), "/counter"+unique
	reportRate(len(clients), func(worker int) bool {
		clients[worker].(recipes).add(path, 1)
		shared.added.Add(1)
		return true
	})
	once(func() {
		if sum := clients[0].(recipes).add(path, 0); sum != shared.added.Load() {
			log.Fatalf("the counter is %d after %d additions", sum, shared.added.Load())
		}
	})
}

// In queueItems each client puts an item and then takes one.  So the queue stays short, which matters to the recipes
// that read all of it for each item.
func queueItems() {
	clients, path := openMany(*size), "/queue"+unique
	reportRate(len(clients), func(worker int) bool {
		number := shared.added.Add(1)
		shared.isQueued[number].Store(true)
		clients[worker].(recipes).enqueue(path, fmt.Sprintf("%0256d", number))
		// As many are taken as put, so a lost item makes a client wait until the turn fails.
		if taken := must(strconv.Atoi(clients[worker].(recipes).dequeue(path))); !shared.isQueued[taken].Swap(false) {
			log.Fatal("an item was delivered twice, or never put")
		}
		return true
	})
}
