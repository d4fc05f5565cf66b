package synod_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	synod "example.org/synod.git/client/go"
)

func registerServer(c *synod.Client, service string, server *httptest.Server) {
	must(c.Register(ctx, service, synod.Instance{Address: "127.0.0.1", Port: server.Listener.Addr().(*net.TCPAddr).Port}))
}

func bodyOf(response *http.Response, err error) string {
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	return string(must(io.ReadAll(response.Body)))
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

type countedBody struct {
	io.Reader
	closed *atomic.Int64
}

func (b countedBody) Close() error {
	b.closed.Add(1)
	return nil
}

func TestTransportAndDialerBalanceAndFailOver(t *testing.T) {
	c, path := setUp(t)
	service, servers := path[1:], map[string]*httptest.Server{}
	var aborted atomic.Int64
	for id, weight := range map[string]int{"a": 100, "b": 300} {
		servers[id] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/abort" {
				aborted.Add(1)
				panic(http.ErrAbortHandler)
			}
			fmt.Fprintf(w, "%s %s %s", id, r.Host, must(io.ReadAll(r.Body)))
		}))
		defer servers[id].Close()
		must(c.Register(ctx, service, synod.Instance{ID: id, Weight: weight, Port: servers[id].Listener.Addr().(*net.TCPAddr).Port}))
	}
	client := &http.Client{Transport: must(c.NewResolver(ctx, service)).Transport(nil)}
	post := func(url string, n int) (bodies string) {
		for ; n > 0; n-- {
			response := must(client.Post(url, "", strings.NewReader("x")))
			bodies += string(must(io.ReadAll(response.Body)))
			response.Body.Close()
		}
		return bodies
	}
	if n := strings.Count(post("http://"+service, 40), "a "+service+" x"); n < 8 || n > 12 {
		t.Errorf("a quarter of the weight got %d of 40 requests", n)
	}
	equal(t, strings.Count(post(servers["a"].URL, 4), "a 127"), 4)
	equal(t, errOf(client.Post("http://"+service+"/abort", "", strings.NewReader("x"))) != nil && aborted.Load() == 1, true)

	servers["b"].Close()
	client.CloseIdleConnections()
	equal(t, strings.Count(post("http://"+service, 8), "a "+service+" x"), 8)
	dialer := must(c.NewResolver(ctx, service))
	concurrently(8, func(int) { must(dialer.DialContext(ctx, "tcp", "")).Close() })
	servers["a"].Close()
	equal(t, errOf(dialer.DialContext(ctx, "tcp", "")) != nil, true)
	dialer.Close()
	receive(t, dialer.Changed())
	is(t, errOf(dialer.Pick()), synod.ErrClosed)
}

func TestABodyThatCanBeReadOnlyOnceFailsOverAndIsClosed(t *testing.T) {
	c, path := setUp(t)
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Write(must(io.ReadAll(r.Body))) }))
	defer echo.Close()
	registerServer(c, path[1:], echo)
	must(c.Register(ctx, path[1:], synod.Instance{Address: "127.0.0.1", Port: 1, Weight: 65535}))
	newTransport := func() http.RoundTripper { return must(c.NewResolver(ctx, path[1:])).Transport(nil) }

	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse("http:/" + path)))
	proxy.Transport = newTransport()
	front := httptest.NewServer(proxy)
	defer front.Close()
	equal(t, bodyOf(front.Client().Post(front.URL, "", strings.NewReader("order"))), "order")

	var closed atomic.Int64
	post := func() string {
		return bodyOf((&http.Client{Transport: newTransport()}).Post("http:/"+path, "", countedBody{strings.NewReader("order"), &closed}))
	}
	equal(t, post(), "order")
	eventually(t, func() bool { return closed.Load() == 1 })
	echo.Close()
	equal(t, strings.Contains(post(), "refused"), true)
	equal(t, closed.Load(), 2)
}

func TestOnlyAFailureThatIsNotACancellationCountsAgainstAnInstance(t *testing.T) {
	c, path := setUp(t)
	must(c.Register(ctx, path[1:], synod.Instance{Address: "a", Port: 80}))
	must(c.Register(ctx, path[1:], synod.Instance{Address: "b", Port: 80}))
	for isCanceled, want := range map[bool]int{true: 2, false: 1} {
		resolver := must(c.NewResolver(ctx, path[1:]))
		limited, cancel := context.WithCancel(ctx)
		defer cancel()
		failing := roundTripper(func(*http.Request) (*http.Response, error) {
			if isCanceled {
				cancel()
			}
			return nil, io.EOF
		})
		is(t, errOf(resolver.Transport(failing).RoundTrip(must(http.NewRequestWithContext(limited, "GET", "http:/"+path, nil)))), io.EOF)
		picked := map[string]bool{}
		for range 10 {
			picked[must(resolver.Pick()).ID] = true
		}
		equal(t, len(picked), want)
	}
}

func TestEveryKindOfBaseVerifiesTheNameOfTheService(t *testing.T) {
	c, _ := setUp(t)
	var requests atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		fmt.Fprint(w, r.Proto, " ", r.TLS.ServerName)
	}))
	server.EnableHTTP2 = true
	server.StartTLS() // its certificate is for example.com and 127.0.0.1
	defer server.Close()
	registerServer(c, "example.com", server)
	registerServer(c, "impostor", server)
	right, wrong := must(c.NewResolver(ctx, "example.com")), must(c.NewResolver(ctx, "impostor"))
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	base := func(name string, usesHTTP2 bool) *http.Transport {
		return &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: name}, ForceAttemptHTTP2: usesHTTP2}
	}
	get := func(transport http.RoundTripper, host string) (*http.Response, error) {
		client := &http.Client{Transport: transport}
		t.Cleanup(client.CloseIdleConnections)
		return client.Get("https://" + host)
	}
	for want, base := range map[string]http.RoundTripper{
		"HTTP/1.1 example.com": base("", false), "HTTP/2.0 example.com": base("", true),
		"HTTP/1.1 ": roundTripper(base("", false).RoundTrip), "HTTP/2.0 ": roundTripper(base("", true).RoundTrip),
	} {
		nested := right.Transport(wrong.Transport(base))
		equal(t, bodyOf(get(nested, "example.com")), want)
		equal(t, errors.As(errOf(get(nested, "impostor")), new(x509.HostnameError)), true)
	}
	equal(t, requests.Load(), 4)
	equal(t, bodyOf(get(wrong.Transport(base("example.com", true)), "impostor")), "HTTP/2.0 example.com")
	equal(t, bodyOf(get(wrong.Transport(roundTripper(base("example.com", true).RoundTrip)), "impostor")), "HTTP/2.0 example.com")
}
