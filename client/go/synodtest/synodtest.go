// Package synodtest starts a real Synod member for tests.
//
//	func TestReport(t *testing.T) {
//		client := synodtest.Start(t).Client(t)
//		...
//	}
//
// It runs the program that $SYNODD names, or the synodd in PATH or in an sbin directory. On Linux
// the member ends even if the test process is killed.
package synodtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	synod "example.org/synod.git/client/go"
)

// A Member is an ensemble of one, on free loopback ports and with a temporary data directory. It has
// neither TLS nor access control.
type Member struct {
	dir, endpoint string
	command       []string

	mu     sync.Mutex
	kill   context.CancelFunc
	exited context.Context
}

// Start starts a member until the end of the test, and prints its log if the test fails. The flags
// are further arguments of synodd.
func Start(t testing.TB, flags ...string) *Member {
	t.Helper()
	m, err := New(context.Background(), flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log of synodd:\n%s", m.Log())
		}
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// New is Start for TestMain and examples. The caller must close the member.
func New(ctx context.Context, flags ...string) (*Member, error) {
	program, err := findProgram()
	if err != nil {
		return nil, err
	}
	for attempt := 1; ; attempt++ {
		m, err := prepare(program, flags)
		if err != nil {
			return nil, fmt.Errorf("synodtest: %w", err)
		}
		if err = m.Restart(ctx); err == nil {
			return m, nil
		}
		isPortTaken := strings.Contains(m.Log(), "in use")
		if m.Close(); !isPortTaken || attempt == 5 {
			return nil, err
		}
	}
}

func findProgram() (string, error) {
	names := []string{"synodd", "/usr/local/sbin/synodd", "/usr/sbin/synodd"}
	if name := os.Getenv("SYNODD"); name != "" {
		names = []string{name}
	}
	for _, name := range names {
		if program, err := exec.LookPath(name); err == nil {
			return filepath.Abs(program)
		}
	}
	return "", fmt.Errorf("synodtest: cannot find %s: install the Synod server, or set SYNODD to its path", names[0])
}

func prepare(program string, flags []string) (*Member, error) {
	var addresses [2]string
	for i := range addresses {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer listener.Close()
		addresses[i] = listener.Addr().String()
	}
	dir, err := os.MkdirTemp("", "synodtest-")
	command := []string{
		program, "--name", "a", "--data", filepath.Join(dir, "data"), "--clients", addresses[0], "--peers", "a=" + addresses[1],
		"--http", "off", "--space-reserve-bytes", "0", "--segment-bytes", "4M",
	}
	return &Member{dir: dir, endpoint: addresses[0], command: append(command, flags...)}, err
}

// Endpoint returns the member's client address, for example for SYNOD_ENDPOINTS.
func (m *Member) Endpoint() string { return m.endpoint }

// Config returns a configuration for this member that takes no credentials from the environment.
func (m *Member) Config() synod.Config {
	return synod.Config{Endpoints: []string{m.endpoint}, CredentialsFile: os.DevNull}
}

// Client returns a new client, which is closed at the end of the test.
func (m *Member) Client(t testing.TB) *synod.Client {
	t.Helper()
	client, err := synod.Dial(context.Background(), m.Config())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// Log returns what the member has logged.
func (m *Member) Log() string {
	text, _ := os.ReadFile(filepath.Join(m.dir, "log"))
	return string(text)
}

// ExpireSession ends a client's session as if it had timed out. Its locks and ephemeral nodes are
// gone on return, and the client learns of that a moment later. It runs the synod command that is
// beside synodd or in PATH.
func (m *Member) ExpireSession(ctx context.Context, client *synod.Client) error {
	session := client.Status().Session
	if session == 0 {
		return errors.New("synodtest: the client has no session: it opens one at its first write")
	}
	program, err := exec.LookPath(filepath.Join(filepath.Dir(m.command[0]), "synod"))
	if err != nil {
		program = "synod"
	}
	command := exec.CommandContext(ctx, program, "-e", m.endpoint, "session", "end", fmt.Sprint(session))
	for _, variable := range append(os.Environ(), "SYNODD_CREDENTIALS_FILE=") {
		if !strings.HasPrefix(variable, "SYNOD_") {
			command.Env = append(command.Env, variable)
		}
	}
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("synodtest: cannot end the session: %w\n%s", err, output)
	}
	return nil
}

// Kill ends the member like a crash. Its data and its address stay for Restart.
func (m *Member) Kill() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stop()
}

func (m *Member) stop() {
	if m.kill != nil {
		m.kill()
		<-m.exited.Done()
		m.kill = nil
	}
}

// Restart kills the member if it runs, starts it, and waits until it serves requests.
func (m *Member) Restart(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stop()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err := m.spawn(cancel)
	if err == nil {
		err = m.awaitQuorum(ctx)
	}
	if err != nil {
		m.stop()
		return fmt.Errorf("synodtest: the member did not start: %w\n%s", err, m.Log())
	}
	return nil
}

func (m *Member) spawn(onExit func()) error {
	log, err := os.OpenFile(filepath.Join(m.dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	running, kill := context.WithCancel(context.Background())
	exited, markExited := context.WithCancel(context.Background())
	m.kill, m.exited = kill, exited
	command := exec.CommandContext(running, m.command[0], m.command[1:]...)
	command.Stdout, command.Stderr, command.SysProcAttr = log, log, processAttributes
	go func() {
		runtime.LockOSThread() // the member ends with the thread that started it
		fmt.Fprintln(log, "synodd has ended:", command.Run())
		log.Close()
		onExit()
		markExited()
	}()
	return nil
}

func (m *Member) awaitQuorum(ctx context.Context) error {
	client, err := synod.Dial(ctx, m.Config())
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err = client.Get(ctx, "/"); errors.Is(err, synod.ErrDenied) {
		return nil
	}
	return err
}

// Close kills the member and removes its data. It returns an error if the member had ended by itself.
func (m *Member) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	hasCrashed, log := m.kill != nil && m.exited.Err() != nil, m.Log()
	m.stop()
	if err := os.RemoveAll(m.dir); err != nil || !hasCrashed {
		return err
	}
	return fmt.Errorf("synodtest: the member ended unexpectedly:\n%s", log)
}
