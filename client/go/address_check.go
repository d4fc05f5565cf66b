package synod

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

var errAddressLost = errors.New("the host no longer has this address")

// newAddressChecker returns a check that fails while the instance has a derived address that its host
// has lost. The instance must not move instead: its ID and its host's drain name the address.
func (r *Registration) newAddressChecker() *checker {
	run := func(context.Context) error {
		var address, derived string
		r.client.locked(func() { address, derived = r.instance.Address, r.derivedAddress })
		if derived != "" && address == derived && isAddressLost(address) {
			return errAddressLost
		}
		return nil
	}
	return &checker{
		Run: run, Interval: 2 * time.Second, Timeout: time.Hour, Rise: 1, Fall: 1,
		result: failure{ID: "address", Kind: "function", Status: Passing},
	}
}

func isAddressLost(ip string) bool {
	const windowsAddressNotAvailable = syscall.Errno(10049)
	socket, err := net.ListenPacket("udp", net.JoinHostPort(ip, "0"))
	if err == nil {
		socket.Close()
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, windowsAddressNotAvailable)
}
