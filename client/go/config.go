package synod

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

// Config configures a Client. An empty field is taken from its SYNOD_* variable, or else from the
// credentials file, so the zero value connects as the synod command does.
type Config struct {
	// Endpoints has the addresses of some members, as HOST or HOST:PORT; the client learns the
	// others. The default is $SYNOD_ENDPOINTS, the credentials file, or 127.0.0.1:7400.
	Endpoints []string

	// CredentialsFile is a file from "synod init" or "synod cert issue". The default is
	// $SYNOD_CREDENTIALS, and os.DevNull means none. Its certificates are read again for each
	// connection. With this field or TLS, no credentials come from the environment.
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
	// background. It must be safe for concurrent use, and must not block or close the client.
	Logf func(format string, args ...any)
}

// settings is a Config that has been completed and validated.
type settings struct {
	Config
	credentials credentials
	login       []byte                     // the body of LOGIN, or nil
	validTLS    atomic.Pointer[tls.Config] // from the latest successful reading of the files
}

func orDefault[T comparable](value, otherwise T) T {
	var zero T
	if value == zero {
		return otherwise
	}
	return value
}

func findCredentials(config Config) (credentials, error) {
	found, file := credentials{}, config.CredentialsFile
	usesEnvironment := file == "" && config.TLS == nil
	if usesEnvironment {
		file = os.Getenv("SYNOD_CREDENTIALS")
	}
	if file != "" && file != os.DevNull {
		if err := found.read(file); err != nil {
			return nil, err
		}
	}
	isEmpty := len(found) == 0 && isFile(file)
	if usesEnvironment {
		found.override(fromEnvironment("authority", "certificate", "key", "user", "password", "token", "access_key", "digest"))
	}
	found.override(fromEnvironment("endpoints", "site", "moves", "client_name"))
	found.override(credentials{
		"endpoints": strings.Join(config.Endpoints, ","), "site": config.Site, "moves": config.Moves,
		"client_name": config.Name, "user": config.User, "password": config.Password, "token": config.Token,
	})
	if isEmpty && found["endpoints"] == "" {
		return nil, fmt.Errorf("the credentials file %s has no settings", file)
	}
	return found, nil
}

func newSettings(config Config) (*settings, error) {
	found, err := findCredentials(config)
	if err != nil {
		return nil, err
	}
	s := &settings{Config: config, credentials: found}
	s.SessionTimeout = orDefault(s.SessionTimeout, 10*time.Second)
	s.RequestTimeout = orDefault(s.RequestTimeout, 30*time.Second)
	s.Name = orDefault(found["client_name"], defaultClientName())
	s.Site, s.Moves = found["site"], orDefault(found["moves"], "named")
	if s.Site != "" {
		s.Moves = orDefault(found["moves"], "any")
	}
	if s.Logf == nil {
		s.Logf = func(string, ...any) {}
	}
	if s.Endpoints, err = parseEndpoints(orDefault(found["endpoints"], "127.0.0.1")); err != nil {
		return nil, err
	}
	if s.login, err = encodeLogin(found); err != nil {
		return nil, err
	}
	return s, s.validate()
}

func (s *settings) validate() error {
	switch name, digest := s.credentials["client_name"], s.credentials["digest"]; {
	case s.SessionTimeout < time.Second || s.SessionTimeout > time.Hour:
		return fmt.Errorf("the session timeout %v is not between 1s and 1h", s.SessionTimeout)
	case s.Moves != "off" && s.Moves != "named" && s.Moves != "any":
		return fmt.Errorf("invalid moves %q: expected off, named or any", s.Moves)
	case s.Site != "" && (len(s.Site) > maxName || !hasNameCharacters(s.Site)):
		return fmt.Errorf("invalid site %q: expected at most 63 characters from A-Z a-z 0-9 . _ -", s.Site)
	case len(name) > 128 || !isPrintable(name):
		return errors.New("the client name must be at most 128 bytes of printable UTF-8")
	case digest != "" && !strings.Contains(digest, ":"):
		return errors.New("the digest must have the form USER:PASSWORD")
	}
	_, err := s.loadTLS()
	return err
}

func defaultClientName() string {
	program, _ := os.Executable()
	host, _ := os.Hostname()
	return strings.ToValidUTF8(fmt.Sprintf("%.48s[%d]@%.64s", filepath.Base(program), os.Getpid(), host), "?")
}

func parseEndpoints(list string) (endpoints []string, err error) {
	for _, word := range strings.Split(list, ",") {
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

func encodeLogin(c credentials) ([]byte, error) {
	user, password, token, keyFile := c["user"], c["password"], strings.TrimSpace(c["token"]), c["access_key"]
	var secret, key []byte
	switch {
	case user+password+token+keyFile == "":
		return nil, nil
	case token != "" && (password != "" || user != "" && keyFile == ""):
		return nil, errors.New("a token is set together with a user or password: remove one of them")
	case password != "" && user == "":
		return nil, errors.New("a password is set without a user")
	case password+token != "":
		secret = []byte(password + token)
	case keyFile == "":
		return nil, errors.New("a user is set without a password")
	}
	if keyFile != "" {
		text, err := readText(keyFile)
		if err != nil {
			return nil, err
		}
		line, _, _ := strings.Cut(text, "\n")
		key = []byte(strings.TrimSuffix(line, "\r"))
	}
	return wire.Array(4).StrOrNil(user).Bin(secret).Bin(key).Nil(), nil
}

// loadTLS returns a new configuration, or nil for plain TCP. While the files are missing or only
// partly replaced, it returns the last valid one with the error.
func (s *settings) loadTLS() (*tls.Config, error) {
	config, err := s.readTLS()
	if err == nil {
		s.validTLS.Store(config)
	}
	return s.validTLS.Load().Clone(), err
}

func (s *settings) readTLS() (*tls.Config, error) {
	authority, certificate := s.credentials["authority"], s.credentials["certificate"]
	if s.TLS != nil || authority+certificate == "" {
		return s.TLS, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if authority != "" {
		text, err := os.ReadFile(authority)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s contains no certificate in PEM format", authority)
		}
	}
	if certificate != "" {
		pair, err := tls.LoadX509KeyPair(certificate, orDefault(s.credentials["key"], certificate))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", certificate, err)
		}
		// Go would withhold one of config.Certificates from a member that does not list its CA,
		// and the client would silently become anonymous.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return config, nil
}
