// The conformance suite's adapter for the Go module. tests/conformance/README.md describes its protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"time"

	synod "example.org/synod.git/client/go"
)

type request struct {
	ID, On, Port, Weight, Holders                        int
	Op, Endpoints, Credentials, Path, Data, Scope, Lease string
	Value, Service, Instance, Address, Tag, Zone, Check  string
	Health, URL, CA, Journal, Delta                      string
	Background, Ephemeral, Initial, Try, Shared, Detach  bool
	After, Revision                                      uint64

	TimeoutMS        int    `json:"timeout_ms"`
	SessionTimeoutMS int    `json:"session_timeout_ms"`
	TTLMS            int    `json:"ttl_ms"`
	StopMS           int    `json:"stop_ms"`
	DelayMS          int    `json:"delay_ms"`
	CloseClient      bool   `json:"close_client"`
	PreferZone       string `json:"prefer_zone"`
	GuardPath        string `json:"guard_path"`
	GuardToken       uint64 `json:"guard_token"`
}

type fields = map[string]any

// An object has a handler for each of its operations.
type object map[string]func(context.Context, request) (fields, error)

// objects has each object by the ID of the request that created it.
var objects sync.Map

func millis(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func hexID(id uint64) string { return fmt.Sprintf("%016x", id) }

func errorNumber(err error) int {
	var known *synod.Error
	switch {
	case err == nil:
		return 0
	case errors.As(err, &known) && known.Code == synod.ErrNoInstance:
		return int(synod.ErrNotFound)
	case known != nil && known.Code < synod.ErrNoLeader:
		return int(known.Code)
	case errors.Is(err, context.DeadlineExceeded):
		return int(synod.ErrTimeout)
	}
	return -1
}

func state(isActive, hasEnded bool, problem error) fields {
	return fields{"active": isActive, "ended": hasEnded, "problem": errorNumber(problem)}
}

func isClosed(channel <-chan struct{}) bool {
	select {
	case <-channel:
		return true
	default:
		return false
	}
}

func await(ctx context.Context, channel <-chan struct{}) error {
	select {
	case <-channel:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func handle(r request) (fields, error) {
	ctx, cancel := context.WithTimeout(context.Background(), millis(r.TimeoutMS))
	defer cancel()
	if r.Op == "connect" {
		return connect(ctx, r)
	}
	target, _ := objects.Load(r.On)
	if handlers, _ := target.(object); handlers[r.Op] != nil {
		return handlers[r.Op](ctx, r)
	}
	return nil, fmt.Errorf("the object %d has no operation %q", r.On, r.Op)
}

func main() {
	log.SetFlags(log.Lmicroseconds)
	var writing sync.Mutex
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var r request
		if err := input.Decode(&r); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		go func() {
			response, err := handle(r)
			if err != nil {
				response = fields{"error": errorNumber(err), "message": err.Error()}
			} else if response == nil {
				response = fields{}
			}
			response["id"] = r.ID
			writing.Lock()
			defer writing.Unlock()
			if err := output.Encode(response); err != nil {
				log.Fatal(err)
			}
		}()
	}
}
