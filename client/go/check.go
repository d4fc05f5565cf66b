package synod

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const maxChecks = 8

// ErrWarning, or an error that wraps it, makes a [Check] report Warning instead of failing. Every
// reader of the service can see the text of such an error.
var ErrWarning = errors.New("warning")

// A Check is a health check that the instance's own process runs. Its first result counts at once,
// but a warning leaves the instance Starting until the check has passed.
type Check struct {
	// Run returns nil if the instance is healthy, and must return when ctx ends. Its error may contain
	// secrets, so it is logged instead of published.
	Run func(ctx context.Context) error

	Interval time.Duration // between runs; 10 s by default
	Timeout  time.Duration // of a run; 2 s by default
	Rise     int           // consecutive successes that end Critical; 1 by default
	Fall     int           // consecutive failures that cause Critical; 3 by default

	kind    string
	invalid error // why the target can never pass
}

// A privateError is the failure of the program's own function.
type privateError struct{ error }

func (check Check) applyRegister(r *Registration) {
	if run := check.Run; run != nil && check.kind == "" {
		check.Run = func(ctx context.Context) error {
			err := run(ctx)
			if err != nil && !errors.Is(err, ErrWarning) {
				return privateError{err}
			}
			return err
		}
	}
	check.Interval, check.Timeout = orDefault(check.Interval, 10*time.Second), orDefault(check.Timeout, 2*time.Second)
	check.Rise, check.Fall = orDefault(check.Rise, 1), orDefault(check.Fall, 3)
	result := failure{ID: fmt.Sprint("check-", len(r.checkers)+1), Kind: orDefault(check.kind, "function"), Status: Starting}
	r.checkers = append(r.checkers, &checker{Check: check, result: result})
}

// checkContext is the key of a check's own context. Newer versions of net/http dial without its deadline.
type checkContext struct{}

func dialTarget(ctx context.Context, network, address string) (net.Conn, error) {
	if own, ok := ctx.Value(checkContext{}).(context.Context); ok {
		ctx = own
	}
	return serviceNames.dial(ctx, network, address, lookupTimeout)
}

// HTTPCheck passes if a GET request gets the status 2xx, and warns for 429. It uses no proxy.
func HTTPCheck(target string) Check {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dialTarget}}
	var invalid error
	if u, err := url.Parse(target); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		invalid = errorf(ErrBadArgument, "an HTTP check needs a URL such as http://127.0.0.1:8080/health")
	}
	return Check{kind: "http", invalid: invalid, Run: func(ctx context.Context) error {
		var response *http.Response
		request, err := http.NewRequestWithContext(context.WithValue(ctx, checkContext{}, ctx), http.MethodGet, target, nil)
		if err == nil {
			response, err = client.Do(request)
		}
		if withURL := new(url.Error); errors.As(err, &withURL) {
			// The URL may contain a secret, and so may the part of a response that an error quotes.
			text, _, _ := strings.Cut(withURL.Err.Error(), ` "`)
			err = errors.New(text)
		}
		if err != nil {
			return err
		}
		response.Body.Close()
		switch {
		case response.StatusCode == http.StatusTooManyRequests:
			return fmt.Errorf("%w: HTTP %s", ErrWarning, response.Status)
		case response.StatusCode/100 != 2:
			return fmt.Errorf("HTTP %s", response.Status)
		}
		return nil
	}}
}

// TCPCheck passes if HOST:PORT accepts a connection.
func TCPCheck(address string) Check {
	var invalid error
	if _, port, _ := net.SplitHostPort(address); port == "" {
		invalid = errorf(ErrBadArgument, "a TCP check needs HOST:PORT, not %q", address)
	}
	return Check{kind: "tcp", invalid: invalid, Run: func(ctx context.Context) error {
		socket, err := dialTarget(ctx, "tcp", address)
		if err == nil {
			socket.Close()
		}
		return err
	}}
}

// A failure is an element of a record's failed_checks.
type failure struct {
	ID     string `json:"id"`
	Kind   string `json:"kind"`
	Status Health `json:"status"`
	Output string `json:"output"`
	Since  int64  `json:"since_ms"`
}

type checker struct {
	Check
	result    failure
	reason    string // the output, or the private error behind it
	streak    int    // consecutive results that contradict the status
	published time.Time
	hasPassed bool
}

// health returns what the check's status means for the instance.
func (k *checker) health() Health {
	if k.result.Status == Warning && !k.hasPassed {
		return Starting
	}
	return k.result.Status
}

// run reports each result until ctx ends. A Run that overstays its timeout keeps failing, and is not
// started a second time.
func (k *checker) run(ctx context.Context, report func(error)) {
	for pause := time.Duration(0); sleep(ctx, pause, nil); pause = k.Interval {
		limited, cancel := context.WithTimeout(ctx, k.Timeout)
		var err error
		done := make(chan struct{})
		go func() {
			defer close(done)
			defer cancel()
			err = k.Run(limited)
		}()
		if <-limited.Done(); limited.Err() == context.Canceled && ctx.Err() == nil {
			report(err)
			continue
		}
		for isRunning := true; isRunning && ctx.Err() == nil; isRunning = !isClosed(done) {
			report(fmt.Errorf("no result within %v", k.Timeout))
			sleep(ctx, k.Interval, done)
		}
		sleep(context.Background(), k.Timeout, done)
	}
}

// take counts a result, and reports whether the status or its reason has changed.
func (k *checker) take(err error) bool {
	const reasonInterval = 10 * time.Second
	status, output, threshold := Passing, "", k.Rise
	if err != nil {
		status, output = Warning, fmt.Sprintf("%.127s", strings.ReplaceAll(err.Error(), "\x00", " "))
		if !errors.Is(err, ErrWarning) {
			status, threshold = Critical, k.Fall
		}
	}
	if old := k.result.Status; old != Starting && old.takesTraffic() != status.takesTraffic() {
		if k.streak++; k.streak < threshold {
			return false
		}
	}
	k.hasPassed = k.hasPassed || status == Passing
	if k.streak = 0; status != k.result.Status {
		k.result.Status, k.result.Since = status, time.Now().UnixMilli()
	} else if output == k.reason || time.Since(k.published) < reasonInterval {
		return false
	}
	k.result.Output, k.reason, k.published = output, output, time.Now()
	if errors.As(err, new(privateError)) {
		k.result.Output = "the check function failed"
	}
	return true
}
