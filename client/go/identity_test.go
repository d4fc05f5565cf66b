package synod

import (
	"crypto/tls"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestHandshakeUsesTheCheapestGroup(t *testing.T) {
	const hybrid, x25519, p384 = tls.X25519MLKEM768, tls.X25519, tls.CurveP384
	type groups = []tls.CurveID
	for name, test := range map[string]struct {
		member, client groups
		want           tls.CurveID
		isRetried      bool
	}{
		"a member with ML-KEM":    {member: groups{hybrid, x25519, p384}, want: hybrid},
		"a member without ML-KEM": {member: groups{x25519, tls.CurveP256}, want: x25519},
		"a proxy with only P-384": {member: groups{p384}, want: p384, isRetried: true},
		"the caller's own choice": {member: groups{hybrid, x25519, p384}, client: groups{p384}, want: p384},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewUnstartedServer(nil)
			server.TLS = &tls.Config{CurvePreferences: test.member}
			server.StartTLS()
			defer server.Close()
			id := identity{tls: &tls.Config{InsecureSkipVerify: true, CurvePreferences: test.client}}
			conn, err := tls.Dial("tcp", server.Listener.Addr().String(), id.tlsConfig())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if state := conn.ConnectionState(); state.CurveID != test.want || state.HelloRetryRequest != test.isRetried {
				t.Errorf("got %v, with a second ClientHello: %v", state.CurveID, state.HelloRetryRequest)
			}
		})
	}
}

func TestGroupsThatGODEBUGDisablesAreNotOffered(t *testing.T) {
	t.Setenv("GODEBUG", "tlsmlkem=0")
	if groups := findDefaultGroups(); slices.Contains(groups, tls.X25519MLKEM768) || !slices.Contains(groups, tls.X25519) {
		t.Errorf("got %v", groups)
	}
}
