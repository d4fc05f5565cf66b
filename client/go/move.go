package synod

import (
	"context"
	"slices"
	"time"
)

// A profile tells whether the client mostly writes, which is fastest at the leader.
type profile struct {
	writes, others int
	since          time.Duration
	writerUntil    time.Duration
	isWriter       bool
}

func (c *Client) updateProfile(now time.Duration) {
	const period, writesPerSecond = 200 * time.Millisecond, 40
	p := &c.profile
	if now-p.since < period {
		return
	}
	if p.writes >= 2*p.others && float64(p.writes) >= writesPerSecond*(now-p.since).Seconds() {
		p.writerUntil = now + time.Minute
	}
	p.writes, p.others, p.since = 0, 0, now
	if isWriter := now < p.writerUntil; isWriter != p.isWriter {
		p.isWriter = isWriter
		c.ping(true)
	}
}

// followMoves returns a connection to a suggested member, or nil when ctx ends. Switching to it is
// like any reconnection. The member repeats a suggestion that failed, with growing pauses.
func (c *Client) followMoves(ctx context.Context, from *conn) *conn {
	for {
		select {
		case <-ctx.Done():
			return nil
		case member := <-from.moves:
			var addresses []string
			c.locked(func() { addresses = c.moveTargets(member, from) })
			for _, address := range addresses {
				if to := c.tryMove(ctx, address, from.cluster, member); to != nil {
					return to
				}
			}
		}
	}
}

// moveTargets returns the permitted addresses that may lead to a member.
func (c *Client) moveTargets(member uint64, from *conn) (addresses []string) {
	known := set[string]{from.address: true}
	for id, address := range c.route.members {
		known[address] = true
		if id == member && (c.settings.Moves == "any" || slices.Contains(c.route.given, address)) {
			addresses = append(addresses, address)
		}
	}
	return append(addresses, filter(c.route.given, func(address string) bool { return !known[address] })...)
}

func (c *Client) tryMove(ctx context.Context, address, cluster string, member uint64) *conn {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	to, err := c.greet(ctx, address)
	if err != nil {
		return nil
	}
	if to.cluster == cluster && to.member == member && c.authenticate(ctx, to) == nil {
		// A linearizable read shows that the member has a quorum and has caught up.
		if err := to.ask(ctx, opStat, statRoot); err == nil || isAny(err, ErrDenied) {
			return to
		}
	}
	to.socket.Close()
	return nil
}
