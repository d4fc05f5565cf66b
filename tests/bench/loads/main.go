// One turn of tests/bench/loads.sh.  It prints the result, the CPU time of the members and that of the clients:
// in milliseconds for a task, or as a rate with microseconds per operation.  The last number counts new TCP connections.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// A client is one session, through one library or protocol.  Its methods end the program if they fail.
type client interface {
	mkdir(path string)
	fill(paths []string, value []byte) // in one transaction
	put(path string, value []byte)
	register(service, id string) (deregister func())
	follow(service string) counter
	lock(path string) (unlock func())
	watch(path string, onValue func(size int)) // returns once the watch is set
	load(path string) (nodes int)              // with their values
	close()
}

// A counter returns how many instances a client knows, and how many of their IDs begin with "new-".
type counter func() (all, fresh int)

var (
	protocol  = flag.String("client", "go", "go, c, zookeeper, consul, stream or etcd")
	endpoints = flag.String("endpoints", "", "the members' addresses, separated by commas")
	members   = flag.String("members", "", "their process IDs, separated by spaces")
	size      = flag.Int("size", 0, "the number of clients or nodes")
	duration  = flag.Duration("duration", 3*time.Second, "for which a rate is measured")
	timeLimit = flag.Duration("limit", 2*time.Minute, "after which the turn fails")
	pemFiles  = flag.String("tls", "", "the files of the CA, the certificate and the key, separated by commas")
	profile   = flag.String("profile", "", "a file for the CPU profile of the first process")
	isSecond  = flag.Bool("second", false, "set by the first process when it starts the second")

	unique string // part of the names of this turn
	isOver atomic.Bool

	opened struct {
		sync.Mutex
		clients []client
	}
)

const sessionTimeout = 30 * time.Second

func check(err error) {
	if err == nil {
		return
	}
	if isOver.Load() { // the clients are being closed
		select {}
	}
	log.Fatal(err)
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func addresses() []string { return strings.Split(*endpoints, ",") }

// address spreads the clients that take only one address over the members.
func address(number int) string { return addresses()[number%len(addresses())] }

// each calls f for 0 to count - 1, in so many goroutines.
func each(count, goroutines int, f func(i int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	group.Add(goroutines)
	for g := 0; g < goroutines; g++ {
		go func() {
			defer group.Done()
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				f(i)
			}
		}()
	}
	group.Wait()
}

var dialers = map[string]func(number int) client{
	"go": dialGo, "c": dialC, "zookeeper": dialZooKeeper, "consul": dialConsul, "stream": dialStream, "etcd": dialEtcd,
}

func open(number int) client {
	c := dialers[*protocol](number)
	opened.Lock()
	defer opened.Unlock()
	opened.clients = append(opened.clients, c)
	return c
}

// openMany opens this process's share of count clients.
func openMany(count int) []client {
	clients := make([]client, share(count))
	each(len(clients), share(50), func(i int) { clients[i] = open(numberOf(i)) })
	return clients
}

// closeAll closes the latest clients first, so that followers leave before the instances that they follow.
func closeAll() {
	closed, all := make(chan bool), opened.clients
	go func() {
		each(len(all), share(100), func(i int) { all[len(all)-1-i].close() })
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(10 * time.Second):
	}
}

func cpuMillis(pid int) float64 {
	var used syscall.Timespec
	clock := ^pid<<3 | 2 // what clock_getcpuclockid() returns
	if _, _, errno := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(clock), uintptr(unsafe.Pointer(&used)), 0); errno != 0 {
		log.Fatalf("cannot read the CPU time of process %d: %v", pid, errno)
	}
	return float64(used.Nano()) / 1e6
}

// dials returns ActiveOpens: the number of TCP connections that were opened in this network namespace.
func dials() int {
	values := strings.Split(string(must(os.ReadFile("/proc/net/snmp"))), "\nTcp:")[2]
	return must(strconv.Atoi(strings.Fields(values)[4]))
}

type usage struct {
	millis, members, own float64
	dials                int
}

func measure(task func()) (used usage) {
	add := func(sign int) {
		for _, pid := range strings.Fields(*members) {
			used.members += float64(sign) * cpuMillis(must(strconv.Atoi(pid)))
		}
		used.own += float64(sign) * (cpuMillis(os.Getpid()) + cpuMillis(second.Process.Pid))
		used.dials += sign * dials()
	}
	if *profile != "" {
		check(pprof.StartCPUProfile(must(os.Create(*profile))))
		defer pprof.StopCPUProfile()
	}
	add(-1)
	began := time.Now()
	task()
	used.millis = time.Since(began).Seconds() * 1e3
	add(1)
	return used
}

// reportTime measures until task has returned in both processes.
func reportTime(task func()) {
	meet()
	together := func() {
		meet()
		task()
		meet()
	}
	if process > 0 {
		together()
		return
	}
	used := measure(together)
	fmt.Printf("%.1f %.1f %.1f %d\n", used.millis, used.members, used.own, used.dials)
}

func measureRate() {
	time.Sleep(300 * time.Millisecond)
	shared.done.Store(0)
	used := measure(func() { time.Sleep(*duration) })
	count := float64(shared.done.Load())
	if count == 0 {
		log.Fatal("no operation was completed")
	}
	fmt.Printf("%.1f %.1f %.1f %d\n", count/used.millis*1e3, used.members*1e3/count, used.own*1e3/count, used.dials)
	shared.isStopped.Store(true)
}

// reportRate repeats step in each worker of this process, and counts the calls of both processes that return true.
func reportRate(workers int, step func(worker int) bool) {
	meet()
	if process == 0 {
		go measureRate()
	}
	each(workers, workers, func(worker int) {
		for !shared.isStopped.Load() {
			if step(worker) {
				shared.done.Add(1)
			}
		}
	})
	meet()
}

func main() {
	flag.Parse()
	workload := workloads[flag.Arg(0)]
	if workload == nil || dialers[*protocol] == nil {
		log.Fatalf("unknown workload %q or client %q", flag.Arg(0), *protocol)
	}
	if *isSecond {
		joinFirst()
	} else {
		startSecond()
	}
	unique = strconv.FormatInt(shared.beganMillis, 36)
	debug.SetGCPercent(200)
	debug.SetMaxThreads(100000) // each call that blocks in libsynod has one
	// Recent kernels give a process on two cores 16 futex buckets, which makes waking one of thousands of threads slow.
	const futexHash, setSlots = 78, 1
	syscall.Syscall6(syscall.SYS_PRCTL, futexHash, setSlots, 1<<14, 0, 0, 0) // earlier kernels refuse it
	limit := time.AfterFunc(*timeLimit, func() { log.Fatalf("not finished after %v", *timeLimit) })
	workload()
	isOver.Store(true) // or the end of the other's clients could fail this one's
	meet()
	limit.Stop()
	closeAll()
	if process == 0 {
		link.Read([]byte{0}) // until the second has ended
	}
}
