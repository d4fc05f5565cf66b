// The Go worker of mixed.sh. history.py describes its output. The argument is the watch's first revision.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	synod "example.org/synod.git/client/go"
)

const pause = 50 * time.Millisecond

var (
	ctx    = context.Background()
	client = must(synod.Dial(ctx, synod.Config{SessionTimeout: 3 * time.Second, RequestTimeout: -1, Logf: log.Printf}))
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func monotonic() int64 {
	const clockMonotonic = 1
	var now syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockMonotonic, uintptr(unsafe.Pointer(&now)), 0)
	return now.Nano()
}

// hold keeps a role for a moment or, if the file "stay" exists, until it is lost.
func hold(held context.Context, role string, guard synod.Guard) {
	write := func(ctx context.Context) error {
		_, err := client.Put(ctx, "/shared/data/"+role, []byte(fmt.Sprint(guard.Token)), guard)
		return err
	}
	_ = write(held)
	_, err := os.Stat("stay")
	stays := err == nil
	if stays {
		fmt.Println("stays", role)
	}
	for beat := 0; beat < 3 || stays; beat++ {
		now := monotonic()
		if held.Err() != nil {
			for errors.Is(write(ctx), synod.ErrSessionEnded) {
			}
			return
		}
		fmt.Println("held", role, guard.Token, now)
		time.Sleep(pause)
	}
}

func lock() {
	for {
		lock := must(client.Lock(ctx, "/shared/lock"))
		hold(lock.Context(), "lock", lock.Guard())
		_ = lock.Unlock(ctx)
	}
}

func lead() {
	for {
		must(0, client.Lead(ctx, "/shared/election", []byte("go"), func(ctx context.Context, term *synod.Term) error {
			hold(ctx, "election", term.Guard())
			return nil
		}))
	}
}

func write(n int) (applied int) {
	const path = "/shared/data/go"
	timeout := time.Minute
	if n%8 == 0 {
		timeout = 300 * time.Microsecond // for an unknown outcome
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := client.Put(limited, path, []byte(strconv.Itoa(n)))
	if errors.Is(err, synod.ErrUnknownOutcome) {
		if node, _ := client.Get(ctx, path); string(node.Data) == strconv.Itoa(n) {
			err = nil
		}
	}
	if err != nil {
		return 0
	}
	return 1
}

func watch(first uint64) {
	for w := must(client.Watch(ctx, "/shared/data", synod.WithChildren(), synod.AfterRevision(first-1))); ; {
		for _, change := range must(w.Next(ctx)).Changes {
			fmt.Println("saw", change.Revision, string(change.Data))
		}
	}
}

func main() {
	must(client.Register(ctx, "shared", synod.Instance{Port: 80}))
	resolver := must(client.NewResolver(ctx, "shared"))
	go lock()
	go lead()
	go watch(must(strconv.ParseUint(os.Args[1], 10, 64)))
	for n := 1; ; n++ {
		fmt.Println("wrote", n, write(n))
		fmt.Println("usable", len(resolver.Instances()))
		time.Sleep(pause)
	}
}
