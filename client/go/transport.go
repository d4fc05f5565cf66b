package synod

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

func newBaseTransport() *http.Transport {
	return &http.Transport{
		DialContext: dialInstance, ForceAttemptHTTP2: true,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: 90 * time.Second, TLSHandshakeTimeout: 10 * time.Second,
	}
}

// Transport returns a RoundTripper that picks an instance for each request whose host is the
// service's name, as in http://web/path. The Host header stays. It passes other requests to base
// unchanged, so the transports of several services can be nested. A nil base connects without a proxy.
//
// A request goes to another instance only if connecting fails. After any error except a canceled
// context, also while the response's body is read, the resolver avoids the instance: briefly after a
// rare error, and for up to ten seconds after several. Give requests a timeout, so that an instance
// that hangs causes an error.
//
// With HTTPS, the certificate must be valid for the service's name, unless base has a ServerName. An
// *http.Transport is cloned to send that name. Any other base should set ServerName itself: otherwise
// the certificate must also be valid for the instance's address.
func (r *Resolver) Transport(base http.RoundTripper) http.RoundTripper {
	if base == nil {
		return r.transport
	}
	return &transport{resolver: r, base: base}
}

type transport struct {
	resolver *Resolver
	base     http.RoundTripper

	once  sync.Once
	named *http.Transport // base with a ServerName, or nil if its type does not allow that
}

func (t *transport) namedBase() *http.Transport {
	t.once.Do(func() { t.named = withServerName(t.base, t.resolver.service) })
	return t.named
}

func withServerName(base http.RoundTripper, name string) *http.Transport {
	if nested, isNested := base.(*transport); isNested {
		return withServerName(nested.base, name)
	}
	standard, isStandard := base.(*http.Transport)
	if !isStandard || standard.DialTLSContext != nil || standard.DialTLS != nil {
		return nil
	}
	named := standard.Clone()
	if named.TLSClientConfig = orDefault(named.TLSClientConfig, &tls.Config{}); named.TLSClientConfig.ServerName != "" {
		return standard
	}
	named.TLSClientConfig.ServerName = name
	// A TLSClientConfig turns the automatic use of HTTP/2 off.
	named.ForceAttemptHTTP2 = standard.TLSNextProto["h2"] != nil
	return named
}

func (t *transport) RoundTrip(request *http.Request) (response *http.Response, err error) {
	if !strings.EqualFold(request.URL.Hostname(), t.resolver.service) {
		return t.base.RoundTrip(request)
	}
	var unused io.ReadCloser // the body, until an attempt has the duty to close it
	if request.Body != http.NoBody {
		unused = request.Body
	}
	err = t.resolver.tryEach(request.Context(), func(in *Instance) (isUnsent bool, err error) {
		attempt := *request
		switch {
		case unused == nil:
			response, isUnsent, err = t.send(&attempt, in)
			return isUnsent, err
		case request.GetBody != nil:
			attempt.Body, unused = unused, nil
			if response, isUnsent, err = t.send(&attempt, in); isUnsent {
				unused, _ = request.GetBody()
			}
		default:
			lent := &lentBody{body: unused}
			attempt.Body = lent
			if response, isUnsent, err = t.send(&attempt, in); !isUnsent || !lent.takeBack() {
				lent.handOver()
				unused = nil
			}
		}
		return unused != nil, err
	})
	if unused != nil {
		unused.Close()
	}
	if err == nil {
		response.Request = request
	}
	return response, err
}

func (t *transport) send(request *http.Request, in *Instance) (response *http.Response, isUnsent bool, err error) {
	base, checksName := t.base, request.URL.Scheme == "https"
	if checksName && t.namedBase() != nil {
		base, checksName = t.namedBase(), false
	}
	var isConnecting atomic.Bool
	var wrongName atomic.Pointer[error]
	ctx := httptrace.WithClientTrace(request.Context(), &httptrace.ClientTrace{
		GetConn: func(string) { isConnecting.Store(true) },
		GotConn: func(got httptrace.GotConnInfo) {
			if checksName {
				if err := checkServiceName(got.Conn, t.resolver.service, in); err != nil {
					wrongName.Store(&err)
					got.Conn.Close() // before the request is written
					return
				}
			}
			isConnecting.Store(false)
		},
	})
	url := *request.URL
	request = request.WithContext(ctx)
	request.Host, request.URL, url.Host = orDefault(request.Host, url.Host), &url, in.HostPort()
	if response, err = base.RoundTrip(request); err != nil && wrongName.Load() != nil {
		err = *wrongName.Load()
	}
	// After a protocol switch, the body is the connection, and its type must stay writable.
	if err == nil && response.Body != nil && response.Body != http.NoBody && response.StatusCode != http.StatusSwitchingProtocols {
		response.Body = &watchedBody{body: response.Body, onError: func(err error) { t.resolver.balancer.report(ctx, in, err) }}
	}
	// net/http asks for a second connection only for a request that is safe to repeat.
	return response, err != nil && isConnecting.Load(), err
}

// checkServiceName verifies the service's name on a connection that was verified only for the instance's address.
func checkServiceName(socket net.Conn, service string, in *Instance) error {
	secure, isTLS := socket.(*tls.Conn)
	if !isTLS {
		return nil
	}
	if state := secure.ConnectionState(); state.VerifiedChains == nil || state.ServerName != "" && state.ServerName != in.Address {
		return nil
	}
	return secure.VerifyHostname(service)
}

// CloseIdleConnections serves the method of http.Client.
func (t *transport) CloseIdleConnections() {
	(&http.Client{Transport: t.base}).CloseIdleConnections()
	if named := t.namedBase(); named != nil {
		named.CloseIdleConnections()
	}
}

// A watchedBody reports an instance that fails or hangs after it has sent the headers.
type watchedBody struct {
	body    io.ReadCloser
	onError func(error)
	isOver  atomic.Bool
}

func (b *watchedBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if err != nil && !b.isOver.Swap(true) && err != io.EOF {
		b.onError(err)
	}
	return n, err
}

func (b *watchedBody) Close() error {
	b.isOver.Store(true)
	return b.body.Close()
}

// A lentBody keeps a request's body open if an attempt closes it unread, so that the next can send it.
type lentBody struct {
	body  io.ReadCloser
	state atomic.Int32
}

const (
	bodyUntouched = iota
	bodyClosedUnread
	bodyHandedOver
	bodyTakenBack
)

func (b *lentBody) Read(p []byte) (int, error) {
	if b.state.CompareAndSwap(bodyUntouched, bodyHandedOver); b.state.Load() != bodyHandedOver {
		return 0, http.ErrBodyReadAfterClose
	}
	return b.body.Read(p)
}

func (b *lentBody) Close() error {
	if b.state.CompareAndSwap(bodyUntouched, bodyClosedUnread) || b.state.Load() != bodyHandedOver {
		return nil
	}
	return b.body.Close()
}

// takeBack fails if the attempt has begun to read.
func (b *lentBody) takeBack() bool {
	return b.state.CompareAndSwap(bodyUntouched, bodyTakenBack) || b.state.CompareAndSwap(bodyClosedUnread, bodyTakenBack)
}

func (b *lentBody) handOver() {
	if b.state.Swap(bodyHandedOver) == bodyClosedUnread {
		b.body.Close()
	}
}
