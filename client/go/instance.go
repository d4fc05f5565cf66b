package synod

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Health is the state of an instance. Only Passing and Warning instances receive traffic.
type Health string

// The states of instances.
const (
	Passing  Health = "passing"
	Warning  Health = "warning"
	Starting Health = "starting"
	Critical Health = "critical"
	Draining Health = "draining"
)

// healthRank orders the states from best to worst.
var healthRank = map[Health]int{Passing: 1, Warning: 2, Starting: 3, Critical: 4, Draining: 5}

func (h Health) takesTraffic() bool { return h == Passing || h == Warning }

// An Instance is one provider of a service. To register one, only Port is required.
type Instance struct {
	ID       string // unique in the service; ADDRESS-PORT by default
	Address  string // a host name or IP address; by default, and for a wildcard, this host's towards the ensemble
	Port     int
	Health   Health // Passing by default
	Weight   int    // its share of the traffic, from 1 to 65535; 100 by default
	Zone     string
	Version  string
	Tags     []string          // at most 64 in a registration
	Metadata map[string]string // at most 64 entries
	Silent   bool              // in results: its session has expired or its checks get no answer, so it may be dead
}

// HostPort returns the address and port in the form of [net.Dial].
func (in Instance) HostPort() string { return net.JoinHostPort(in.Address, strconv.Itoa(in.Port)) }

func (in Instance) clone() Instance {
	metadata := make(map[string]string, len(in.Metadata))
	maps.Copy(metadata, in.Metadata)
	in.Tags, in.Metadata = append([]string(nil), in.Tags...), metadata
	return in
}

const (
	defaultWeight = 100
	maxName       = 63
	maxList       = 64
	nameRule      = "1 to 63 characters from A-Z a-z 0-9 . _ -, starting with a letter or digit"
)

var (
	notInName    = regexp.MustCompile(`[^A-Za-z0-9._-]`)
	wildcardIPv4 = regexp.MustCompile(`^(0[xX])?0+(\.(0[xX])?0+){0,3}\.?$`) // the spellings of inet_aton
)

// hasNameCharacters is the opposite of notInName, which is too slow to apply to every record.
func hasNameCharacters(s string) bool {
	for _, c := range []byte(s) {
		if !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '.' || c == '_' || c == '-') {
			return false
		}
	}
	return s != ""
}

func isName(s string) bool {
	return len(s) <= maxName && hasNameCharacters(s) && !strings.ContainsAny(s[:1], "._-")
}

func isPrintable(s string) bool {
	return utf8.ValidString(s) && strings.IndexFunc(s, unicode.IsControl) < 0
}

func isHost(s string) bool {
	name := s
	if ip, err := netip.ParseAddr(s); err == nil {
		name = orDefault(ip.Zone(), "none")
	}
	return len(s) <= 253 && hasNameCharacters(name)
}

func isWildcard(host string) bool {
	ip, _ := netip.ParseAddr(strings.Trim(host, "[]"))
	return ip.WithZone("").Unmap().IsUnspecified() || strings.HasPrefix(host, "0") && wildcardIPv4.MatchString(host)
}

func (in Instance) lacksAddress() bool { return in.Address == "" || isWildcard(in.Address) }

func servicePath(service string) (string, error) {
	if !isName(service) {
		return "", errorf(ErrBadPath, "the name of a service has %s", nameRule)
	}
	return "/services/" + service, nil
}

// completeID returns the ID or its default.
func (in Instance) completeID() string {
	if in.ID != "" {
		return in.ID
	}
	host, port := strings.TrimLeft(notInName.ReplaceAllString(in.Address, "-"), "._-"), "-"+strconv.Itoa(in.Port)
	if len(host)+len(port) > maxName {
		host = host[:maxName-len(port)]
	}
	return host + port
}

// isTag reports whether s can be a tag or a metadata key.
func isTag(s string) bool { return s != "" && isPrintable(s) }

// validate checks an instance that is to be registered.
func (in Instance) validate() error {
	switch err := in.validateFields(); {
	case err != nil:
		return err
	case !isName(in.ID):
		return errors.New("the ID must have " + nameRule)
	case len(in.Tags) > maxList:
		return errors.New("a registration has at most 64 tags")
	}
	return nil
}

// validateFields checks what also holds for the instances of other protocols.
func (in Instance) validateFields() error {
	switch {
	case !isHost(in.Address) || isWildcard(in.Address):
		return errors.New("the address must be a host name or IP address, without port or brackets")
	case in.Port < 1 || in.Port > 65535 || in.Weight < 1 || in.Weight > 65535:
		return errors.New("the port and the weight must be between 1 and 65535")
	case healthRank[in.Health] == 0:
		return errors.New("the health must be passing, warning, starting, critical or draining")
	case !isPrintable(in.Zone) || !isPrintable(in.Version):
		return errors.New("the zone and the version must be printable UTF-8")
	case len(in.Metadata) > maxList:
		return errors.New("an instance has at most 64 metadata entries")
	}
	for _, tag := range in.Tags {
		if !isTag(tag) {
			return errors.New("a tag must be printable UTF-8 and not empty")
		}
	}
	for key, value := range in.Metadata {
		if !isTag(key) || !utf8.ValidString(value) || strings.ContainsRune(value, 0) {
			return errors.New("a metadata key must be printable and not empty, and a value UTF-8 without NUL")
		}
	}
	return nil
}

// localAddress replaces a wildcard with this host's address towards the ensemble. That is a loopback
// address only if all addresses of the members are, too.
func (c *Client) localAddress(ctx context.Context, wildcard string) (address string, err error) {
	r, err := c.do(ctx, &call{op: opMembers, body: noArguments})
	if err != nil && !isAny(err, ErrDenied) {
		return "", err
	}
	targets, network := append([]string{c.Status().Endpoint}, c.settings.Endpoints...), "udp"
	for _, m := range decodeMembers(&r.result) {
		targets = append(targets, m.address, m.peer)
	}
	if ip, _ := netip.ParseAddr(strings.Trim(wildcard, "[]")); ip.Is4In6() || wildcardIPv4.MatchString(wildcard) {
		network = "udp4"
	}
	for _, target := range targets {
		// Connecting a datagram socket sends nothing: it only selects a route.
		if socket, err := c.names.dial(ctx, network, target, handshakeTimeout); err == nil {
			ip := socket.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
			socket.Close()
			if !ip.IsLoopback() {
				return ip.String(), nil
			}
			address = orDefault(address, ip.String())
		} else if err := contextError(ctx); err != nil {
			return "", err
		}
	}
	if address == "" {
		return "", errorf(ErrBadArgument, "callers cannot connect to %q, and no such address of this host reaches the ensemble: set Address", wildcard)
	}
	return address, nil
}
