package synod

import "context"

// WithLock waits for the lock like [Client.Lock], calls work, and releases the lock when that returns or
// panics. The context of work ends with ctx, with the lock, or when the client begins to close; [Client.Close]
// then waits for work.
//
// It returns the error of work. If that is nil but the lock had ended, it returns [ErrNotHeld].
func (c *Client) WithLock(ctx context.Context, path string, work func(context.Context, *Lock) error, options ...LockOption) (err error) {
	l, err := c.lock(ctx, path, lockOptions{runsWork: true}.with(options))
	if err != nil {
		return opError("lock", path, err)
	}
	defer func() {
		if l.hold.cause() == errReleased {
			return
		}
		// A release that is only unconfirmed goes on in the background, and the work was protected.
		if released := l.Unlock(ctx); err == nil && isAny(released, ErrNotHeld) {
			err = opError("lock", path, released)
		}
	}()
	return l.runWork(ctx, func(ctx context.Context) error { return work(ctx, l) })
}

// runWork calls the function of WithLock or Lead. The caller releases the lock.
func (l *Lock) runWork(ctx context.Context, work func(context.Context) error) (err error) {
	both, cancel := l.Bind(ctx)
	defer cancel()
	l.client.callbacks.call(func() { err = work(both) })
	return err
}
