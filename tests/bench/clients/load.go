// The load of tests/bench/go.sh. See turns.sh for its input and output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	synod "example.org/synod.git/client/go"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var (
	ctx       = context.Background()
	value     = strings.Repeat("x", 256)
	completed atomic.Int64
)

type client struct {
	put   func(key string)
	lock  func() (unlock func(context.Context) error)
	close func() error
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func dialSynod(endpoints []string) client {
	c, data := must(synod.Dial(ctx, synod.Config{Endpoints: endpoints})), []byte(value)
	return client{
		put:   func(key string) { must(c.Put(ctx, key, data)) },
		lock:  func() func(context.Context) error { return must(c.Lock(ctx, "/lock")).Unlock },
		close: c.Close,
	}
}

func dialEtcd(endpoints []string) client {
	c := must(clientv3.New(clientv3.Config{Endpoints: endpoints}))
	session := must(concurrency.NewSession(c))
	mutex := concurrency.NewMutex(session, "/lock")
	return client{
		put:   func(key string) { must(c.Put(ctx, key, value)) },
		lock:  func() func(context.Context) error { return must(mutex.Unlock, mutex.Lock(ctx)) },
		close: session.Close,
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func measure(goroutines int, duration time.Duration, step func(goroutine, round int)) {
	var isOver atomic.Bool
	var group sync.WaitGroup
	group.Add(goroutines)
	for i := 0; i < goroutines; i++ {
		go func(i int) {
			defer group.Done()
			for round := 0; !isOver.Load(); round++ {
				step(i, round)
			}
		}(i)
	}
	time.Sleep(time.Second)
	began, before, cpu := time.Now(), completed.Load(), cpuTime()
	time.Sleep(duration)
	n := float64(completed.Load() - before)
	fmt.Printf("%.0f %.1f\n", n/time.Since(began).Seconds(), float64((cpuTime()-cpu).Microseconds())/n)
	isOver.Store(true)
	group.Wait()
}

func writes(dial func() client, duration time.Duration) {
	c, keys := dial(), make([]string, 1024)
	defer c.close()
	for i := range keys {
		keys[i] = fmt.Sprint("/key-", i)
	}
	measure(64, duration, func(goroutine, round int) {
		c.put(keys[(round*64+goroutine)%len(keys)])
		completed.Add(1)
	})
}

// locks counts only the grants that go to another client.
func locks(dial func() client, duration time.Duration) {
	var clients [8]client
	var holder atomic.Int64
	for i := range clients {
		clients[i] = dial()
		defer clients[i].close()
	}
	measure(len(clients), duration, func(i, _ int) {
		unlock := clients[i].lock()
		if holder.Swap(int64(i)) != int64(i) {
			completed.Add(1)
		}
		must(0, unlock(ctx))
	})
}

func turn(library string, endpoints []string, workload string, duration time.Duration) {
	if dir := os.Getenv("BENCH_PROFILE"); dir != "" {
		must(0, pprof.StartCPUProfile(must(os.Create(dir+"/"+library+"-"+workload+".pprof"))))
		defer pprof.StopCPUProfile()
	}
	dial := map[string]func([]string) client{"synod": dialSynod, "etcd": dialEtcd}[library]
	run := map[string]func(func() client, time.Duration){"writes": writes, "locks": locks}[workload]
	run(func() client { return dial(endpoints) }, duration)
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		turn(words[0], strings.Split(words[1], ","), words[2], must(time.ParseDuration(words[3]+"s")))
	}
}
