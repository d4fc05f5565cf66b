package synod

import (
	"context"
	"fmt"
	"net"
	"reflect"
	"testing"
	"time"
)

// DialWithLookup is Dial with another source of addresses, for the external tests.
func DialWithLookup(ctx context.Context, config Config, lookup func(context.Context, string) ([]string, error)) (*Client, error) {
	settings, err := newSettings(config)
	if err != nil {
		return nil, err
	}
	c := newClient(settings)
	c.names.lookup = lookup
	return c, c.start(ctx)
}

func TestLateAnswerIsUsedUntilTheNameIsGone(t *testing.T) {
	table, results := newNameTable(context.Background(), false), make(chan error)
	table.lookup = func(context.Context, string) ([]string, error) {
		if err := <-results; err != nil {
			return nil, err
		}
		return []string{"::1", "::2", "127.0.0.1"}, nil
	}
	// expect checks the addresses while a query hangs, and then ends it with result.
	expect := func(want []string, result error) {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
		defer cancel()
		name := table.query("web.test:80")
		if got, err := table.resolve(ctx, "web.test", name, 0); !reflect.DeepEqual(got, want) || (err == nil) != (want != nil) {
			t.Errorf("got %v and %v, want %v", got, err, want)
		}
		results <- result
		<-table.read(name).done
	}
	known, silent := []string{"::1", "127.0.0.1", "::2"}, &net.DNSError{IsTimeout: true}
	expect(nil, nil)
	expect(known, silent)
	expect(known, &net.DNSError{IsNotFound: true})
	expect(nil, silent)
	expect(nil, nil)
}

func TestNameTableIsBounded(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	table := newNameTable(ctx, false)
	table.lookup = func(ctx context.Context, _ string) ([]string, error) { <-ctx.Done(); return nil, ctx.Err() }
	first := table.query("first.test:80")
	for i := range 2 * maxNames {
		table.query(fmt.Sprint("host", i, ".test:80"))
	}
	cancel()
	<-table.read(first).done
	if table.query("new.test:80") == nil || len(table.names) != maxNames {
		t.Errorf("the new name was not added, or %d names are too many", len(table.names))
	}
}
