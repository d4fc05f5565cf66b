package synod

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	lookupWait    = 100 * time.Millisecond // until a member is dialed at its remembered addresses
	dialStagger   = 200 * time.Millisecond // until the next address is tried as well, if TCP has not connected
	lookupTimeout = time.Minute
	lookupRefresh = 5 * time.Minute
	maxNames      = 512
)

// A nameTable makes dials independent of a slow or failing name server. Every dial starts a query
// or joins the running one. The answer is kept even if it comes late, and is used when the next
// query fails or is slow.
type nameTable struct {
	ctx    context.Context // of the queries
	lookup func(ctx context.Context, host string) ([]string, error)
	// hasHandshake is set if the caller checks who is at an address, and so may use it after the name is gone.
	hasHandshake bool

	mu    sync.Mutex
	names map[string]*hostName
}

type hostName struct {
	done              chan struct{} // closed when the latest query has ended
	started, finished time.Time
	err               error
	answer            []string // the last one that had addresses
	working           string   // the address of the last good handshake
}

// serviceNames serves health checks and connections to instances.
var serviceNames = newNameTable(context.Background(), false)

func newNameTable(ctx context.Context, hasHandshake bool) *nameTable {
	lookup := func(ctx context.Context, host string) ([]string, error) {
		return net.DefaultResolver.LookupHost(ctx, host)
	}
	return &nameTable{ctx: ctx, lookup: lookup, hasHandshake: hasHandshake, names: map[string]*hostName{}}
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func hasName(address string) bool {
	_, err := netip.ParseAddr(hostOf(address))
	return err != nil && hostOf(address) != ""
}

// query makes sure that a query for the host of address is running. It returns nil if there is no
// name to resolve, or if the table is full of running queries.
func (t *nameTable) query(address string) *hostName {
	if !hasName(address) {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	host := hostOf(address)
	name := t.names[host]
	switch {
	case name == nil && len(t.names) == maxNames && !t.evict():
		return nil
	case name == nil:
		name = &hostName{}
		t.names[host] = name
	case !isClosed(name.done):
		return name
	}
	name.done, name.started = make(chan struct{}), time.Now()
	go t.runQuery(host, name)
	return name
}

func (t *nameTable) evict() bool {
	oldest := ""
	for host, name := range t.names {
		if isClosed(name.done) && (oldest == "" || name.started.Before(t.names[oldest].started)) {
			oldest = host
		}
	}
	delete(t.names, oldest)
	return oldest != ""
}

func (t *nameTable) runQuery(host string, name *hostName) {
	ctx, cancel := context.WithTimeout(t.ctx, lookupTimeout)
	defer cancel()
	answer, err := t.lookup(ctx, host)
	t.mu.Lock()
	defer t.mu.Unlock()
	var failure *net.DNSError
	if err == nil || !t.hasHandshake && errors.As(err, &failure) && failure.IsNotFound {
		name.answer = answer
	}
	name.err, name.finished = err, time.Now()
	close(name.done)
}

func (t *nameTable) read(name *hostName) hostName {
	t.mu.Lock()
	defer t.mu.Unlock()
	return *name
}

// resolve returns the addresses to try. If it remembers some, it waits only until the query has taken wait.
func (t *nameTable) resolve(ctx context.Context, host string, name *hostName, wait time.Duration) ([]string, error) {
	known := t.read(name)
	if len(known.answer) > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, known.started.Add(wait))
		defer cancel()
	}
	select {
	case <-known.done:
	case <-ctx.Done():
	}
	known = t.read(name)
	switch {
	case known.working != "" && !slices.Contains(known.answer, known.working):
		return append(alternateFamilies(known.answer), known.working), nil
	case len(known.answer) > 0:
		return alternateFamilies(known.answer), nil
	case errors.Is(ctx.Err(), context.Canceled):
		return nil, ctx.Err()
	case known.err != nil:
		return nil, known.err
	}
	return nil, &net.DNSError{Name: host, Err: "no answer in time", IsTimeout: true}
}

// alternateFamilies keeps a broken IP version from delaying the other one (RFC 8305, section 4).
func alternateFamilies(ips []string) (ordered []string) {
	isLikeFirst := func(ip string) bool { return strings.Contains(ip, ":") == strings.Contains(ips[0], ":") }
	one, other := filter(ips, isLikeFirst), filter(ips, func(ip string) bool { return !isLikeFirst(ip) })
	for ; len(one) > 0; one, other = other, one {
		ordered = append(ordered, pop(&one))
	}
	return append(ordered, other...)
}

// dial connects to address. The lookup and the connection each get timeout.
func (t *nameTable) dial(ctx context.Context, network, address string, timeout time.Duration) (net.Conn, error) {
	return t.dialNth(ctx, network, address, 0, timeout)
}

// dialNth begins with the nth address of a name, modulo their number.
func (t *nameTable) dialNth(ctx context.Context, network, address string, nth uint, timeout time.Duration) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: timeout}
	if t.hasHandshake {
		dialer.KeepAlive = -1 // the protocol has PING
	}
	name := t.query(address)
	if name == nil {
		return dialer.DialContext(ctx, network, address)
	}
	lookupCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	wait := lookupWait
	if deadline, _ := lookupCtx.Deadline(); !t.hasHandshake {
		wait = time.Until(deadline) / 2
	}
	host, port, _ := net.SplitHostPort(address)
	ips, err := t.resolve(lookupCtx, host, name, wait)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	nth %= uint(len(ips))
	return dialAny(ctx, dialer, network, append(ips[nth:], ips[:nth]...), port)
}

// dialAny returns the first connection, or the first address's error. The attempts overlap.
func dialAny(ctx context.Context, dialer *net.Dialer, network string, ips []string, port string) (first net.Conn, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var attempts sync.WaitGroup
	sockets, errs := make([]net.Conn, len(ips)), make([]error, len(ips))
	for i := range ips {
		i, failed := i, newSignal()
		attempts.Go(func() {
			if sockets[i], errs[i] = dialer.DialContext(ctx, network, net.JoinHostPort(ips[i], port)); errs[i] == nil {
				cancel()
			} else {
				failed.notify()
			}
		})
		if !sleep(ctx, dialStagger, failed) {
			break
		}
	}
	attempts.Wait()
	err = errs[0]
	for _, socket := range sockets {
		if socket != nil && first != nil {
			socket.Close()
		} else if socket != nil {
			first, err = socket, nil
		}
	}
	return first, err
}

// noteWorking remembers the address of a connection that the client has adopted.
func (t *nameTable) noteWorking(conn *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if name := t.names[hostOf(conn.address)]; name != nil {
		name.working = hostOf(conn.socket.RemoteAddr().String())
	}
}

// confirms reports whether DNS has given the address of conn after since.
func (t *nameTable) confirms(conn *conn, since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	name := t.names[hostOf(conn.address)]
	return name == nil || name.err == nil && name.finished.After(since) &&
		slices.Contains(name.answer, hostOf(conn.socket.RemoteAddr().String()))
}

// refreshNames resolves all members' names in the background, so that a failover does not depend on DNS.
func (c *Client) refreshNames() {
	c.namesAge = stopwatch{time.Now()}
	for _, address := range c.route.order {
		c.names.query(address)
	}
}
