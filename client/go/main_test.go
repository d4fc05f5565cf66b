package synod_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
	"example.org/synod.git/client/go/synodtest"
)

const waitLimit = time.Minute

var (
	ctx    = context.Background()
	member *synodtest.Member // shared by the tests and the examples
	names  atomic.Int64
)

func TestMain(m *testing.M) {
	if flag.Parse(); flag.Lookup("test.fuzz").Value.String() != "" {
		os.Exit(m.Run())
	}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "SYNOD_") {
			os.Unsetenv(name)
		}
	}
	member = must(synodtest.New(ctx))
	os.Setenv("SYNOD_ENDPOINTS", member.Endpoint())
	status := m.Run()
	if err := member.Close(); err != nil {
		log.Fatal(err)
	}
	if !becomes(func() bool { return goroutines("client/go.", "net/http.") == "" }) {
		log.Fatalf("goroutines are left:\n%s", goroutines("client/go.", "net/http."))
	}
	os.Exit(status)
}

// goroutines returns the stacks that contain one of these texts.
func goroutines(texts ...string) (found string) {
	all := make([]byte, 4<<20)
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		for _, text := range texts {
			if strings.Contains(stack, text) {
				found += stack + "\n\n"
			}
		}
	}
	return found
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errOf[T any](_ T, err error) error { return err }

func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %#v, want %#v", got, want)
	}
}

func becomes(condition func() bool) bool {
	for began := time.Now(); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > waitLimit {
			return false
		}
	}
	return true
}

func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	if !becomes(condition) {
		t.Fatal("the condition did not become true")
	}
}

func receive[T any](t *testing.T, channel <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-channel:
	case <-time.After(waitLimit):
		t.Fatal("nothing arrived")
	}
	return value
}

func async[T any](f func() T) <-chan T {
	result := make(chan T, 1)
	go func() { result <- f() }()
	return result
}

func concurrently(n int, f func(i int)) {
	var group sync.WaitGroup
	group.Add(n)
	for i := range n {
		go func(i int) { defer group.Done(); f(i) }(i)
	}
	group.Wait()
}

// briefly is for a call that must not complete.
func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

// dial returns a client with timeouts that a slow member does not exceed.
func dial(t *testing.T, config synod.Config) *synod.Client {
	if config.RequestTimeout = 2 * waitLimit; config.SessionTimeout == 0 {
		config.SessionTimeout = 2 * waitLimit
	}
	c := must(synod.Dial(ctx, config))
	t.Cleanup(func() { c.Close() })
	return c
}

func newPath() string { return fmt.Sprint("/test", names.Add(1)) }

// setUp makes the test parallel, and returns a client and an unused path.
func setUp(t *testing.T) (*synod.Client, string) {
	t.Parallel()
	return dial(t, member.Config()), newPath()
}

// command runs the synod command, which is beside synodd or in PATH.
func command(t *testing.T, args ...string) string {
	t.Helper()
	output, err := exec.Command(filepath.Join(filepath.Dir(os.Getenv("SYNODD")), "synod"), args...).Output()
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		t.Fatalf("synod %s: %s", args, exit.Stderr)
	}
	return strings.TrimSpace(string(must(output, err)))
}

func children(c *synod.Client, path string) int {
	node, _ := c.Get(ctx, path)
	return node.Children
}
