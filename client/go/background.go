package synod

import "time"

// A BackgroundOption modifies [Client.Register], [Client.NewResolver], [Client.NewCache] and [Client.Watch].
type BackgroundOption interface {
	RegisterOption
	ResolverOption
	CacheOption
	WatchOption
}

type inBackground struct{}

func (inBackground) applyRegister(r *Registration) { r.isBackground = true }
func (inBackground) applyResolver(r *Resolver)     { r.copy.isBackground = true }
func (inBackground) applyCache(c *Cache)           { c.copy.isBackground = true }
func (inBackground) applyWatch(s *stream)          { s.isBackground = true }

// InBackground makes the call return once its arguments are checked, without waiting for the ensemble.
// [Registration.State], [Resolver.Err], [Cache.Err] and [Watch.Next] report what happens next. A watch
// then begins with the state, unless it has [AfterRevision].
func InBackground() BackgroundOption { return inBackground{} }

// A retrier paces the attempts of a background object, and logs each new reason for a failure.
type retrier struct {
	logf   func(format string, args ...any)
	pauses backoff
	logged string
}

func (c *Client) newRetrier() *retrier { return &retrier{logf: c.logf} }

// fail returns the pause before the next attempt.
func (r *retrier) fail(err error) time.Duration {
	if text := err.Error(); text != r.logged {
		r.logged = text
		r.logf("%s; retrying", text)
	}
	return r.pauses.next()
}

func (r *retrier) reset() { r.pauses, r.logged = backoff{}, "" }
