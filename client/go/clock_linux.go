package synod

import (
	"syscall"
	"time"
	"unsafe"
)

var _, hasBootClock = readBootClock()

func readBootClock() (time.Duration, bool) {
	const clockBoottime = 7
	var now syscall.Timespec
	_, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&now)), 0)
	return time.Duration(now.Nano()), errno == 0
}

// uptime is a monotonic clock that counts suspended time. Go reads CLOCK_MONOTONIC, which does not.
func uptime() time.Duration {
	if !hasBootClock {
		return estimateUptime()
	}
	now, _ := readBootClock()
	return now
}
