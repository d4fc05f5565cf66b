package synod

import "context"

// A CacheOption modifies [Client.NewCache]. The only one is [InBackground].
type CacheOption interface{ applyCache(*Cache) }

// A Cache keeps a local copy of a subtree. It serves its last snapshot while the ensemble is unavailable.
type Cache struct{ copy localCopy[Snapshot] }

// NewCache loads the subtree at path, which need not exist yet, and follows it until the cache or the
// client is closed. Without a quorum it starts from a member's own data. It fails with [ErrTooLarge]
// if the subtree exceeds the limit of a watch's state.
func (c *Client) NewCache(ctx context.Context, path string, options ...CacheOption) (*Cache, error) {
	cache := &Cache{localCopy[Snapshot]{client: c, op: "cache", name: path, path: path, scope: WithSubtree()}}
	cache.copy.apply = func(_ context.Context, events []Event) (Snapshot, error) { return cache.Snapshot().after(events), nil }
	for _, option := range options {
		option.applyCache(cache)
	}
	err := checkPath(path)
	if err == nil {
		err = cache.copy.start(ctx)
	}
	if err != nil {
		return nil, opError("cache", path, err)
	}
	return cache, nil
}

// Snapshot returns the latest state, without a request or a copy.
func (c *Cache) Snapshot() Snapshot { return c.copy.view.Load().value }

// Changed returns a channel that is closed at the next snapshot, when the cache is refused, or once
// Err is [ErrClosed]. Call it before Snapshot, so that no change is missed.
func (c *Cache) Changed() <-chan struct{} { return c.copy.view.Load().replaced }

// Err returns nil if the cache is current. Otherwise it says why not, such as [ErrNoQuorum] or [ErrDenied].
func (c *Cache) Err() error { return c.copy.err() }

// Close stops the cache, which keeps its last snapshot. It returns nil.
func (c *Cache) Close() error { return c.copy.close() }
