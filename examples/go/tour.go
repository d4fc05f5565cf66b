// Registration, lookup, an election, a lock and a tree cache. Run it with `make example-go`, or `go run .`.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strconv"
	"time"

	synod "example.org/synod.git/client/go"
)

// register listens first, so that callers can reach every instance that they find.
func register(ctx context.Context, client *synod.Client) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "hello from Go")
	}))
	self := synod.Instance{Address: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port}
	registration, err := client.Register(ctx, "tour-go", self)
	if err == nil {
		fmt.Println("registered", registration.Instance().ID)
	}
	return err
}

func lookUp(ctx context.Context, client *synod.Client) error {
	resolver, err := client.NewResolver(ctx, "tour-go")
	if err != nil {
		return err
	}
	defer resolver.Close()
	if err := resolver.Wait(ctx); err != nil {
		return err
	}
	balanced := &http.Client{Transport: resolver.Transport(nil), Timeout: 30 * time.Second}
	response, err := balanced.Get("http://tour-go/")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	fmt.Printf("looked up tour-go: %s\n", body)
	return err
}

// lead resigns when the function returns. After a lost term, it would campaign again.
func lead(ctx context.Context, client *synod.Client) error {
	return client.Lead(ctx, "/example/tour/leader", []byte("Go"), func(ctx context.Context, term *synod.Term) error {
		fmt.Println("elected with token", term.Token())
		_, err := client.Put(ctx, "/example/tour/last", []byte("Go"), term.Guard()) // fails once the term has ended
		return err
	})
}

func countRun(ctx context.Context, client *synod.Client) error {
	return client.WithLock(ctx, "/example/tour/lock", func(ctx context.Context, lock *synod.Lock) error {
		runs := 0
		node, err := client.Get(ctx, "/example/tour/runs")
		if err == nil {
			runs, err = strconv.Atoi(string(node.Data))
		}
		if err != nil && !errors.Is(err, synod.ErrNotFound) {
			return err
		}
		if _, err := client.Put(ctx, "/example/tour/runs", []byte(strconv.Itoa(runs+1)), lock.Guard()); err != nil {
			return err
		}
		fmt.Println("counted run", runs+1, "under the lock")
		return nil
	})
}

// readCache has only one read, but a server would keep the cache, and take a snapshot for each request.
func readCache(ctx context.Context, client *synod.Client) error {
	cache, err := client.NewCache(ctx, "/example/tour")
	if err != nil {
		return err
	}
	defer cache.Close()
	if runs, exists := cache.Snapshot().Get("/example/tour/runs"); exists {
		fmt.Printf("cached %s = %s\n", runs.Path, runs.Data)
	}
	return nil
}

func run(ctx context.Context) error {
	client, err := synod.Dial(ctx, synod.Config{})
	if err != nil {
		return err
	}
	defer client.Close() // removes the instance
	for _, step := range []func(context.Context, *synod.Client) error{register, lookUp, lead, countRun, readCache} {
		if err := step(ctx, client); err != nil {
			return err
		}
	}
	return nil
}

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}
