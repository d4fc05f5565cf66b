// The clients of a turn are spread over two processes, because libsynod serves all clients of a process in one thread.
// Both processes run the same workload, each with every second client.

package main

import (
	"log"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const processCount = 2

// A sharedState is mapped into both processes.
type sharedState struct {
	beganMillis int64
	done        atomic.Int64 // operations of a rate
	isStopped   atomic.Bool
	holder      atomic.Int64         // the latest one of the lock
	added       atomic.Int64         // to the counter, or to the queue
	isQueued    [1 << 24]atomic.Bool // by the number of the item
}

var (
	process int       // 0 for the first, which reports the result
	second  *exec.Cmd // nil in the second itself
	link    *os.File  // a socket to the other process
	shared  *sharedState
)

func mapShared(memory *os.File) {
	bytes := must(unix.Mmap(int(memory.Fd()), 0, int(unsafe.Sizeof(*shared)), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
	shared = (*sharedState)(unsafe.Pointer(&bytes[0]))
}

// startSecond runs this program again, and passes it the shared memory and its end of the link.
func startSecond() {
	memory := os.NewFile(uintptr(must(unix.MemfdCreate("shared", unix.MFD_CLOEXEC))), "shared")
	defer memory.Close()
	check(memory.Truncate(int64(unsafe.Sizeof(*shared))))
	mapShared(memory)
	shared.beganMillis = time.Now().UnixMilli()

	ends := must(unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))
	link = os.NewFile(uintptr(ends[0]), "link")
	other := os.NewFile(uintptr(ends[1]), "link")
	defer other.Close()

	second = exec.Command(must(os.Executable()), append([]string{"-second"}, os.Args[1:]...)...)
	second.Stderr, second.ExtraFiles = os.Stderr, []*os.File{memory, other}
	second.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(second.Start())
	go func() {
		if err := second.Wait(); err != nil {
			log.Fatalf("the second process has failed: %v", err)
		}
	}()
}

func joinFirst() {
	process, link = 1, os.NewFile(4, "link")
	mapShared(os.NewFile(3, "shared"))
}

// meet returns once the other process has called it as often.
func meet() {
	message := []byte{0}
	link.Write(message)
	if _, err := link.Read(message); err != nil {
		log.Fatal("the other process has ended")
	}
}

// once calls f in the first process, while the second waits.
func once(f func()) {
	if process == 0 {
		f()
	}
	meet()
}

// share returns this process's part of count.
func share(count int) int { return (count + processCount - 1 - process) / processCount }

// numberOf returns the number among both processes of this one's client i.
func numberOf(i int) int { return i*processCount + process }
