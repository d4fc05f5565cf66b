//go:build !linux

package synod

import (
	"runtime"
	"time"
)

// uptime is a monotonic clock that counts suspended time. On Windows, Go reads the interrupt time,
// which does. On macOS it reads mach_absolute_time, which does not.
func uptime() time.Duration {
	if runtime.GOOS == "windows" {
		return time.Since(processStart)
	}
	return estimateUptime()
}
