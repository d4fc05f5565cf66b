package synodtest

import "syscall"

var processAttributes = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
