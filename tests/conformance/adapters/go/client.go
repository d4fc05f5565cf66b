// Clients, nodes, watches and leases.
package main

import (
	"context"
	"errors"
	"log"
	"strconv"
	"strings"

	synod "example.org/synod.git/client/go"
)

type client struct{ *synod.Client }

func connect(ctx context.Context, r request) (_ fields, err error) {
	config := synod.Config{
		Endpoints: strings.Split(r.Endpoints, ","), CredentialsFile: r.Credentials,
		SessionTimeout: millis(r.SessionTimeoutMS), Logf: log.Printf,
	}
	var c client
	if r.Background {
		c.Client, err = synod.NewClient(config)
	} else {
		c.Client, err = synod.Dial(ctx, config)
	}
	if err != nil {
		return nil, err
	}
	objects.Store(r.ID, object{
		"get": c.get, "put": c.put, "watch": c.watch, "lease": c.lease, "lock": c.lock, "campaign": c.campaign,
		"observe": c.observe, "register": c.register, "resolve": c.resolve, "close": closer(c.Close),
		"work": c.work, "notifications": c.notifications, "cache": c.cache, "services": c.services, "statistics": c.statistics,
		"add": c.add, "enqueue": c.enqueue, "take": c.take, "claim": c.claim,
		"state": func(context.Context, request) (fields, error) {
			err := c.Status().Err
			return state(err == nil, errors.Is(err, synod.ErrClosed), err), nil
		},
	})
	return nil, nil
}

func closer(close func() error) func(context.Context, request) (fields, error) {
	return func(context.Context, request) (fields, error) { return nil, close() }
}

func (c client) notifications(_ context.Context, r request) (fields, error) {
	changes := make(chan synod.StatusKind, 1024)
	cancel := c.OnStatusChange(func(change synod.StatusChange) { changes <- change.Kind })
	objects.Store(r.ID, object{
		"close": closer(func() error { cancel(); return nil }),
		"next": func(ctx context.Context, _ request) (fields, error) {
			select {
			case kind := <-changes:
				return fields{"event": kind}, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		},
	})
	return nil, nil
}

func (c client) statistics(context.Context, request) (fields, error) {
	counts := c.Statistics()
	return fields{"reconnections": counts.Reconnections, "sessions_ended": counts.SessionsEnded, "locks_lost": counts.LocksLost}, nil
}

func (c client) get(ctx context.Context, r request) (fields, error) {
	node, err := c.Get(ctx, r.Path)
	result := fields{"data": string(node.Data), "version": node.Version}
	if node.Owner != 0 {
		result["owner"] = hexID(node.Owner)
	}
	return result, err
}

func (c client) put(ctx context.Context, r request) (fields, error) {
	options := []synod.WriteOption{synod.WithParents()}
	if r.Ephemeral {
		options = append(options, synod.Ephemeral())
	}
	if r.Lease != "" {
		id, err := strconv.ParseUint(r.Lease, 16, 64)
		if err != nil {
			return nil, err
		}
		options = append(options, synod.WithLease(id))
	}
	if r.GuardPath != "" {
		options = append(options, synod.Guard{Path: r.GuardPath, Token: r.GuardToken})
	}
	result, err := c.Put(ctx, r.Path, []byte(r.Data), options...)
	return fields{"revision": result.Revision, "version": result.Version}, err
}

func (c client) watch(ctx context.Context, r request) (fields, error) {
	var options []synod.WatchOption
	switch r.Scope {
	case "children":
		options = append(options, synod.WithChildren())
	case "subtree":
		options = append(options, synod.WithSubtree())
	}
	if r.Initial {
		options = append(options, synod.WithInitialState())
	}
	if r.After != 0 {
		options = append(options, synod.AfterRevision(r.After))
	}
	watch, err := c.Watch(ctx, r.Path, options...)
	if err != nil {
		return nil, err
	}
	objects.Store(r.ID, object{
		"close": closer(watch.Close),
		"next": func(ctx context.Context, _ request) (fields, error) {
			event, err := watch.Next(ctx)
			return eventFields(event), err
		},
	})
	return nil, nil
}

func eventFields(event synod.Event) fields {
	changes, nodes := []fields{}, []fields{}
	for _, change := range event.Changes {
		changes = append(changes, fields{"revision": change.Revision, "kind": change.Kind.String(), "path": change.Path, "data": string(change.Data)})
	}
	for _, node := range event.Nodes {
		nodes = append(nodes, fields{"path": node.Path, "data": string(node.Data)})
	}
	return fields{"revision": event.Revision, "changes": changes, "is_state": event.IsState, "nodes": nodes, "compacted": event.Compacted}
}

func (c client) openLease(ctx context.Context, r request) (*synod.Lease, error) {
	if r.Lease == "" {
		return c.GrantLease(ctx, millis(r.TTLMS))
	}
	id, err := strconv.ParseUint(r.Lease, 16, 64)
	if err != nil {
		return nil, err
	}
	return c.KeepLease(ctx, id)
}

func (c client) lease(ctx context.Context, r request) (fields, error) {
	lease, err := c.openLease(ctx, r)
	if err != nil {
		return nil, err
	}
	objects.Store(r.ID, object{
		"state": func(context.Context, request) (fields, error) {
			hasEnded, err := isClosed(lease.Done()), lease.Err()
			return state(err == nil, hasEnded, err), nil
		},
		"close": func(ctx context.Context, r request) (fields, error) {
			if r.Detach {
				lease.Detach()
				return nil, nil
			}
			return nil, lease.Revoke(ctx)
		},
	})
	return fields{"lease": hexID(lease.ID())}, nil
}
