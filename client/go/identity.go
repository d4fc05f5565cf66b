package synod

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"

	"example.org/synod.git/client/go/internal/wire"
)

// An identity is what a client presents on one connection.
type identity struct {
	tls         *tls.Config      // nil for plain TCP
	certificate *tls.Certificate // from the files; may be nil
	login       []byte           // the body of LOGIN, or nil
	digest      string
	accessKey   string // the name of its file
}

var defaultGroups = sync.OnceValue(findDefaultGroups)

// findDefaultGroups returns the groups that crypto/tls offers by default. They depend on GODEBUG, and
// only a ClientHello shows them.
func findDefaultGroups() (groups []tls.CurveID) {
	client, server := net.Pipe()
	defer server.Close()
	go func() {
		defer client.Close()
		tls.Client(client, &tls.Config{ServerName: "synod"}).Handshake()
	}()
	tls.Server(server, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		groups = hello.SupportedCurves
		return nil, errors.ErrUnsupported
	}}).Handshake()
	return groups
}

// tlsConfig returns a copy for one connection, or nil.
func (id identity) tlsConfig() *tls.Config {
	config := id.tls.Clone()
	if config != nil && len(config.CurvePreferences) == 0 {
		// Beside the ML-KEM hybrid, Go then sends a key share for X25519 instead of P-384. A member
		// without ML-KEM would otherwise ask for that share, which takes a round trip.
		config.CurvePreferences = defaultGroups()
	}
	if id.certificate != nil {
		// Go would withhold one of config.Certificates from a member that does not list its CA,
		// and the client would silently become anonymous.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return id.certificate, nil }
	}
	return config
}

// describeCertificate returns a clause with the subject of the client's certificate, or "" if that is unknown.
func (id identity) describeCertificate() string {
	own := id.certificate
	if own == nil && id.tls != nil && len(id.tls.Certificates) == 1 {
		own = &id.tls.Certificates[0]
	}
	if own == nil || len(own.Certificate) == 0 {
		return ""
	}
	leaf, err := x509.ParseCertificate(own.Certificate[0])
	if err != nil {
		return ""
	}
	return fmt.Sprintf(", whose certificate is for %q", leaf.Subject.CommonName)
}

// parts returns a bit for each kind of credential. A file that is being written may be valid but
// incomplete, and would make the client anonymous or trust other CAs.
func (id identity) parts() (bits uint) {
	hasTLS := id.tls != nil
	for i, isPresent := range []bool{
		id.login != nil, hasTLS, hasTLS && id.tls.RootCAs != nil, id.certificate != nil,
	} {
		if isPresent {
			bits |= 1 << i
		}
	}
	return bits
}

// An identitySource reads the credentials file, and the files that it names, for each connection.
type identitySource struct {
	file      string        // empty if there is none, or if it is a pipe and can be read only once
	overrides []credentials // from the environment and the Config, in rising precedence
	tls       *tls.Config   // from the Config

	mu       sync.Mutex
	fromFile credentials // its latest valid contents
	latest   identity    // the latest valid one

	logins, certificates rotation
}

func newIdentitySource(config Config) (s *identitySource, err error) {
	s, file := &identitySource{tls: config.TLS, fromFile: credentials{}}, config.CredentialsFile
	s.logins.versionOf, s.certificates.versionOf = loginVersion, certificateVersion
	if file == "" && config.TLS == nil {
		file = os.Getenv("SYNOD_CREDENTIALS")
		s.overrides = append(s.overrides, fromEnvironment("authority", "certificate", "key", "user", "password", "token", "access_key", "digest"))
	}
	variables := fromEnvironment("endpoints", "site", "moves", "client_name")
	s.overrides = append(s.overrides, variables, credentials{
		"endpoints": strings.Join(config.Endpoints, ","), "site": config.Site, "moves": config.Moves,
		"client_name": config.Name, "user": config.User, "password": config.Password, "token": config.Token,
	})
	if file != "" && file != os.DevNull {
		if err := s.fromFile.read(file); err != nil {
			return nil, err
		}
	}
	if s.fromFile["endpoints"] != "" && outranksWrapper(file) {
		delete(variables, "endpoints")
	}
	if isFile(file) {
		s.file = file
	}
	if s.file != "" && len(s.fromFile) == 0 && s.values()["endpoints"] == "" {
		return nil, errNoSettings(file)
	}
	s.latest, err = s.read(s.values())
	return s, err
}

// outranksWrapper reports whether a wrapper such as "synod lock" has set SYNOD_ENDPOINTS, and has not
// passed on this file. It then sets SYNOD_INHERITED to "ENDPOINTS FILE".
func outranksWrapper(file string) bool {
	passedOn, isInherited := strings.CutPrefix(os.Getenv("SYNOD_INHERITED"), os.Getenv("SYNOD_ENDPOINTS")+" ")
	if !isInherited || passedOn == file {
		return false
	}
	own, ownErr := os.Stat(file)
	other, otherErr := os.Stat(passedOn)
	return ownErr != nil || otherErr != nil || !os.SameFile(own, other)
}

func errNoSettings(file string) error {
	return fmt.Errorf("the credentials file %s has no settings", file)
}

func (s *identitySource) values() credentials {
	all := credentials{}
	all.override(s.fromFile)
	for _, values := range s.overrides {
		all.override(values)
	}
	return all
}

// load returns the identity for a new connection. While the files are missing or only partly
// replaced, it returns the last valid one with the error.
func (s *identitySource) load() (identity, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.reload()
	return s.choose(), err
}

func (s *identitySource) reload() error {
	fileErr := s.reloadFile()
	if key := s.values()["access_key"]; key != "" && !isFile(key) { // opening a pipe again could block
		return fmt.Errorf("%s cannot be read again", key)
	}
	next, err := s.read(s.values())
	if err != nil {
		return err
	}
	if next.parts()&s.latest.parts() != s.latest.parts() {
		return errors.New("TLS, the CA, the certificate or the login is missing; restart the program if that is intended")
	}
	s.latest = next
	return fileErr
}

func (s *identitySource) reloadFile() error {
	if s.file == "" {
		return nil
	}
	values := credentials{}
	if err := values.read(s.file); err != nil {
		return err
	}
	if len(values) == 0 && len(s.fromFile) > 0 {
		return errNoSettings(s.file)
	}
	s.fromFile = values
	return nil
}

func (s *identitySource) read(c credentials) (id identity, err error) {
	id = identity{tls: s.tls, digest: c["digest"], accessKey: c["access_key"]}
	if id.digest != "" && !strings.Contains(id.digest, ":") {
		return id, errors.New("the digest must have the form USER:PASSWORD")
	}
	if id.login, err = encodeLogin(c); err == nil && id.tls == nil {
		id.tls, id.certificate, err = readTLS(c)
	}
	return id, err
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
		text, err := readText(keyFile, maxTextFile)
		if err != nil {
			return nil, err
		}
		line, _, _ := strings.Cut(text, "\n")
		key = []byte(strings.TrimSuffix(line, "\r"))
	}
	return wire.Array(4).StrOrNil(user).Bin(secret).Bin(key).Nil(), nil
}

func readPEM(name string) ([]byte, error) {
	text, err := readText(name, maxPEMFile)
	if err != nil {
		return nil, fmt.Errorf("cannot read a file in PEM format: %w", err)
	}
	return []byte(text), nil
}

// readTLS returns nil for plain TCP.
func readTLS(c credentials) (*tls.Config, *tls.Certificate, error) {
	authority, certificate := c["authority"], c["certificate"]
	if authority+certificate == "" {
		return nil, nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if authority != "" {
		text, err := readPEM(authority)
		if err != nil {
			return nil, nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, nil, fmt.Errorf("%s contains no certificate in PEM format", authority)
		}
	}
	if certificate == "" {
		return config, nil, nil
	}
	chain, err := readPEM(certificate)
	if err != nil {
		return nil, nil, err
	}
	key, err := readPEM(orDefault(c["key"], certificate))
	if err != nil {
		return nil, nil, err
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", certificate, err)
	}
	return config, &pair, nil
}
