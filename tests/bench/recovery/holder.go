// A client that holds a lock and writes, through Synod's or etcd's Go library: recovery synod|etcd ENDPOINTS PATH.
// main.py describes its output.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"time"

	synod "example.org/synod.git/client/go"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	sessionSeconds = 10
	pause          = 40 * time.Millisecond

	// etcd's library has no deadline of its own, and would wait forever at a frozen member. etcdctl waits for 5 s.
	etcdDeadline = time.Second
)

var ctx = context.Background()

type holder struct {
	write   func() error
	hasLock func() (bool, error)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func holdAtSynod(endpoints []string, path string) holder {
	client := must(synod.Dial(ctx, synod.Config{Endpoints: endpoints, SessionTimeout: sessionSeconds * time.Second}))
	lock := must(client.Lock(ctx, path+"-lock"))
	return holder{
		write: func() error {
			_, err := client.Put(ctx, path, []byte("value"))
			return err
		},
		hasLock: func() (bool, error) {
			_, err := client.Put(ctx, path, []byte("value"), lock.Guard())
			if lock.Err() != nil || errors.Is(err, synod.ErrFenced) {
				return false, nil
			}
			return true, err
		},
	}
}

func holdAtEtcd(endpoints []string, path string) holder {
	client := must(clientv3.New(clientv3.Config{Endpoints: endpoints}))
	session := must(concurrency.NewSession(client, concurrency.WithTTL(sessionSeconds)))
	mutex := concurrency.NewMutex(session, path+"-lock")
	must(0, mutex.Lock(ctx))
	return holder{
		write: func() error {
			limited, cancel := context.WithTimeout(ctx, etcdDeadline)
			defer cancel()
			_, err := client.Put(limited, path, "value")
			return err
		},
		hasLock: func() (bool, error) {
			select {
			case <-session.Done():
				return false, nil
			default:
			}
			limited, cancel := context.WithTimeout(ctx, etcdDeadline)
			defer cancel()
			response, err := client.Get(limited, mutex.Key())
			return err == nil && response.Count == 1, err
		},
	}
}

func main() {
	hold := map[string]func([]string, string) holder{"synod": holdAtSynod, "etcd": holdAtEtcd}[os.Args[1]]
	h := hold(strings.Split(os.Args[2], ","), os.Args[3])
	input, endInput := context.WithCancel(ctx)
	go func() {
		must(io.Copy(io.Discard, os.Stdin))
		endInput()
	}()
	for ; input.Err() == nil; time.Sleep(pause) {
		if h.write() == nil {
			fmt.Println("wrote")
		}
	}
	isKept, err := h.hasLock()
	for ; err != nil; isKept, err = h.hasLock() {
		time.Sleep(pause)
	}
	fmt.Println(map[bool]string{true: "kept", false: "lost"}[isKept])
}
