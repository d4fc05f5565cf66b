//go:build !linux

package synodtest

import "syscall"

var processAttributes *syscall.SysProcAttr
