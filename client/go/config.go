package synod

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Config configures a Client. An empty field is taken from its SYNOD_* variable, or else from the
// credentials file, so the zero value connects as the synod command does.
type Config struct {
	// Endpoints has the addresses of some members, as HOST or HOST:PORT; the client learns the
	// others. The default is $SYNOD_ENDPOINTS, the credentials file, or 127.0.0.1:7400.
	Endpoints []string

	// CredentialsFile is a file from "synod init" or "synod cert issue". The default is
	// $SYNOD_CREDENTIALS, and os.DevNull means none. Its login and certificates are read again
	// for each connection. With this field or TLS, no credentials come from the environment.
	CredentialsFile string

	// TLS replaces the certificates of the credentials file.
	TLS *tls.Config

	// User and Password, or Token, replace the login of the credentials file.
	User, Password, Token string

	// SessionTimeout is how long the locks, instances and ephemeral nodes of a client outlast its
	// last contact with the ensemble: from 1 s to 1 h, and 10 s by default.
	SessionTimeout time.Duration

	// RequestTimeout limits Dial and each request if their context has no deadline. It does not
	// limit waiting for a lock or an event. The default is 30 s; a negative value means no limit.
	RequestTimeout time.Duration

	// Name identifies the client to operators. The default is $SYNOD_CLIENT_NAME, or PROGRAM[PID]@HOST.
	Name string

	// Site makes the client prefer the members with this label.
	Site string

	// Moves says where a member may send the client for better performance: to "any" member, to
	// one "named" in Endpoints, or "off". The default is "any" with a Site, and otherwise "named".
	Moves string

	// Logf, such as log.Printf, receives a line for each connection and each failure in the
	// background, on a goroutine of its own. Without it, only warnings such as the loss of a lock are
	// logged, through the standard logger.
	Logf func(format string, args ...any)
}

// settings is a Config that has been completed and validated.
type settings struct {
	Config
	source *identitySource
}

func orDefault[T comparable](value, otherwise T) T {
	var zero T
	if value == zero {
		return otherwise
	}
	return value
}

func newSettings(config Config) (*settings, error) {
	source, err := newIdentitySource(config)
	if err != nil {
		return nil, err
	}
	s, found := &settings{Config: config, source: source}, source.values()
	s.SessionTimeout = orDefault(s.SessionTimeout, 10*time.Second)
	s.RequestTimeout = orDefault(s.RequestTimeout, 30*time.Second)
	s.Name = orDefault(found["client_name"], defaultClientName())
	s.Site, s.Moves = found["site"], orDefault(found["moves"], "named")
	if s.Site != "" {
		s.Moves = orDefault(found["moves"], "any")
	}
	if s.Endpoints, err = parseEndpoints(orDefault(found["endpoints"], "127.0.0.1")); err != nil {
		return nil, err
	}
	return s, s.validate(found["client_name"])
}

func (s *settings) validate(name string) error {
	switch {
	case s.SessionTimeout < time.Second || s.SessionTimeout > time.Hour:
		return fmt.Errorf("the session timeout %v is not between 1s and 1h", s.SessionTimeout)
	case s.Moves != "off" && s.Moves != "named" && s.Moves != "any":
		return fmt.Errorf("invalid moves %q: expected off, named or any", s.Moves)
	case s.Site != "" && (len(s.Site) > maxName || !hasNameCharacters(s.Site)):
		return fmt.Errorf("invalid site %q: expected at most 63 characters from A-Z a-z 0-9 . _ -", s.Site)
	case len(name) > 128 || !isPrintable(name):
		return errors.New("the client name must be at most 128 bytes of printable UTF-8")
	}
	return nil
}

var processName struct {
	sync.Once
	text string
}

func defaultClientName() string {
	processName.Do(func() { processName.text = describeProcess() })
	return processName.text
}

func describeProcess() string {
	program, _ := os.Executable()
	host, _ := os.Hostname()
	return strings.ToValidUTF8(fmt.Sprintf("%.48s[%d]@%.64s", filepath.Base(program), os.Getpid(), host), "?")
}

func parseEndpoints(list string) (endpoints []string, err error) {
	for word := range strings.SplitSeq(list, ",") {
		address := strings.TrimSpace(word)
		if !strings.Contains(address, ":") || strings.HasSuffix(address, "]") {
			address += ":7400"
		}
		host, port, _ := net.SplitHostPort(address)
		if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || !isHost(host) {
			return nil, fmt.Errorf("invalid endpoint %q: expected HOST:PORT, with an IPv6 address in brackets", word)
		}
		endpoints = append(endpoints, address)
	}
	return endpoints, nil
}
