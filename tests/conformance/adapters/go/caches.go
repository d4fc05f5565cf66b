// Tree caches.
package main

import (
	"context"
	"errors"

	synod "example.org/synod.git/client/go"
)

type cache struct{ *synod.Cache }

func (c client) cache(ctx context.Context, r request) (fields, error) {
	var options []synod.CacheOption
	if r.Background {
		options = append(options, synod.InBackground())
	}
	opened, err := c.NewCache(ctx, r.Path, options...)
	if err != nil {
		return nil, err
	}
	k := cache{opened}
	objects.Store(r.ID, object{"state": k.state, "wait": k.wait, "get": k.get, "close": closer(k.Close)})
	return nil, nil
}

func (k cache) state(context.Context, request) (fields, error) {
	err := k.Err()
	return state(err == nil, errors.Is(err, synod.ErrClosed), err), nil
}

func (k cache) wait(ctx context.Context, r request) (fields, error) {
	for {
		changed := k.Changed()
		if snapshot := k.Snapshot(); snapshot.IsLoaded && snapshot.Revision >= r.Revision {
			nodes := []fields{}
			for _, node := range snapshot.Nodes() {
				nodes = append(nodes, fields{"path": node.Path, "data": string(node.Data)})
			}
			return fields{"revision": snapshot.Revision, "nodes": nodes}, nil
		}
		if err := await(ctx, changed); err != nil {
			return nil, err
		}
	}
}

func (k cache) get(_ context.Context, r request) (fields, error) {
	snapshot, names := k.Snapshot(), []string{}
	node, exists := snapshot.Get(r.Path)
	if !exists {
		return nil, &synod.Error{Code: synod.ErrNotFound}
	}
	for _, child := range snapshot.Children(r.Path) {
		names = append(names, child.Name())
	}
	return fields{"data": string(node.Data), "revision": node.Modified, "version": node.Version, "owner": hexID(node.Owner), "names": names}, nil
}
