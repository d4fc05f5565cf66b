package synod

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"example.org/synod.git/client/go/internal/wire"
)

// protocolPage returns the matches of a pattern in the specification.
func protocolPage(t testing.TB, pattern string, atLeast int) [][]string {
	page, err := os.ReadFile("../../docs/internals/protocol.md")
	if err != nil {
		t.Skip("the specification is only in Synod's repository")
	}
	matches := regexp.MustCompile(pattern).FindAllStringSubmatch(string(page), -1)
	if len(matches) < atLeast {
		t.Fatalf("only %d matches of %s", len(matches), pattern)
	}
	return matches
}

type vector struct {
	text  string
	frame []byte
}

func vectors(t testing.TB) (all []vector) {
	for _, match := range protocolPage(t, `(?m)^[AB][<>] [A-Z]+ (.*)\n((?: +[0-9a-f ]+\n)+)`, 90) {
		frame, _ := hex.DecodeString(strings.Join(strings.Fields(match[2]), ""))
		all = append(all, vector{match[1], frame})
	}
	return all
}

// transcribe returns an array in the notation of the vectors, and encoded again.
func transcribe(f wire.Fields) (string, wire.Buffer) {
	var texts []string
	var out wire.Buffer
	for f.More() {
		text := "nil"
		switch f.Peek() {
		case wire.TypeBool:
			v := f.Bool()
			text, out = fmt.Sprint(v), out.Bool(v)
		case wire.TypeUint:
			v := f.Uint()
			text, out = fmt.Sprint(v), out.Uint(v)
		case wire.TypeStr:
			v := f.Str()
			text, out = strconv.Quote(v), out.Str(v)
		case wire.TypeBin:
			v := f.Bin()
			if text, out = fmt.Sprintf("b%q", v), out.Bin(v); !isPrintable(string(v)) {
				text = fmt.Sprintf(`x"%x"`, v)
			}
		case wire.TypeArray:
			inner, encoded := transcribe(f.Array())
			text, out = inner, append(out, encoded...)
		default:
			f.Skip(1)
			out = out.Nil()
		}
		texts = append(texts, text)
	}
	return "[" + strings.Join(texts, ", ") + "]", append(wire.Array(len(texts)), out...)
}

func TestVectorsDecodeAndEncode(t *testing.T) {
	for _, v := range vectors(t) {
		kind, body, err := wire.ReadFrame(bytes.NewReader(v.frame))
		text, encoded := transcribe(wire.Decode(body))
		if frame := wire.AppendFrame(nil, kind, encoded); err != nil || text != v.text || !bytes.Equal(frame, v.frame) {
			t.Errorf("%s: got %s, %x, %v", v.text, text, frame, err)
		}
	}
}

func TestRequestsMatchTheVectors(t *testing.T) {
	txn, _ := Txn{If: []Condition{Compare("/app/x", FieldVersion, Equal, 0)}, Then: []Op{OpSet("/app/x", []byte("2"))}}.encode()
	login, _ := encodeLogin(credentials{"token": "no such token"})
	all := vectors(t)
	for _, c := range []call{
		{op: opLogin, body: login},
		{xid: 6, op: opGet, body: OpGet("/app/x").body},
		{xid: 8, op: opSet, a: 2, b: 1, body: OpSet("/app/x", []byte("2"), Compare("", FieldVersion, Equal, 7)).body},
		{xid: 11, op: opTxn, a: 4, b: 3, body: txn},
		{xid: 14, op: opDelete, a: 6, b: 5, body: OpDelete("/app", Recursive()).body},
		{xid: 21, op: opRevoke, a: 13, b: 12, body: revocation(21).body},
	} {
		if filter(all, func(v vector) bool { return bytes.Equal(v.frame, c.appendFrame(nil)) }) == nil {
			t.Errorf("request %d is no vector", c.xid)
		}
	}
}

func TestChecksumsOfLongFrames(t *testing.T) {
	for _, match := range protocolPage(t, "`([0-9a-f]{8})` for ([0-9,]+)", 7) {
		size, _ := strconv.Atoi(strings.ReplaceAll(match[2], ",", ""))
		body := make([]byte, size)
		for i := range body {
			body[i] = byte(i % 251)
		}
		if got := hex.EncodeToString(wire.AppendFrame(nil, wire.Request, body)[12:16]); got != match[1] {
			t.Errorf("%s: got %s", match[0], got)
		}
	}
}

func TestErrorClassesMatchTheSpecification(t *testing.T) {
	for _, row := range protocolPage(t, `\| (\d+) \| \w+ \| (final|retry|session|connection) \|`, 50) {
		n, _ := strconv.Atoi(row[1])
		if Code(n).isRetry() != (row[2] == "retry") || isSessionError(Code(n)) != (row[2] == "session") {
			t.Error(row[0])
		}
	}
}

func TestAMemberBelowLevel7IsRefused(t *testing.T) {
	for level, isRefused := range map[uint64]bool{0: true, 6: true, 7: false, 8: false} {
		body := wire.Array(10).Uint(1).Uint(1).Uint(2).Bin(make([]byte, 16)).Uint(1).Nil().Uint(1).Str("a").Str("synod")
		f := wire.Decode(body.Uint(level))
		if err := new(conn).decodeHello(&f); errors.Is(err, ErrWrongProtocol) != isRefused || (err != nil) != isRefused {
			t.Errorf("level %d: %v", level, err)
		}
	}
}

func TestMalformedFramesAreErrors(t *testing.T) {
	good := wire.AppendFrame(nil, wire.Hello, hello)
	for i := range good {
		flipped := append([]byte{}, good...)
		flipped[i] ^= 0x10
		for _, frame := range [][]byte{good[:i], flipped} {
			if _, _, err := wire.ReadFrame(bytes.NewReader(frame)); err == nil {
				t.Errorf("accepted %x", frame)
			}
		}
	}
	for _, text := range []string{"", "c0", "01", "9000", "91", "91ff", "91d0ff", "9180", "91ca00000000", "ddffffffff",
		"91c6ffffffff", "91a1ff", "919191919191919190"} {
		body, _ := hex.DecodeString(text)
		f := wire.Decode(body)
		if transcribe(f); !errors.Is(f.Err(), wire.ErrMalformed) {
			t.Errorf("accepted %s", text)
		}
	}
}

// busyClient has no goroutines. It has a lock and a lease, and waits for each kind of answer.
func busyClient() *Client {
	c := newClient(&settings{})
	c.locked(func() {
		socket, _ := net.Pipe()
		c.adopt(&conn{socket: socket, isWriting: true})
		l := &Lock{client: c}
		l.relyOn(&c.needSession().owner)
		c.addLease(&owner{id: 21})
		for range 8 {
			c.submit(&call{op: opAcquire, isWrite: true, onFinish: l.onQueued})
			c.submit(&call{op: opGet, isLinearizable: true})
			c.openStream(&stream{onEnd: l.lose, onEvent: func(event Event, size int) {
				l.onEvent(event, size)
				var service catalog
				service.apply(event)
				service.usable()
			}})
		}
	})
	for _, xid := range []uint64{3, 5, 7, 18} { // three watches and the session
		c.locked(func() {
			_ = c.onFrame(wire.Response, wire.Array(5).Uint(xid).Uint(0).Uint(1).Uint(0).Array(2).Uint(6).Uint(30000))
		})
	}
	return c
}

// FuzzDecoder passes two frames to every decoder, and to a client in the middle of its work.
func FuzzDecoder(f *testing.F) {
	if c := busyClient(); len(c.conn.streams) != 3 || c.session.sent != 8 {
		f.Fatal("the client is not in the intended state")
	}
	all := vectors(f)
	for i, v := range all[1:] {
		f.Add(all[i].frame[7], all[i].frame[16:], v.frame[7], v.frame[16:])
	}
	f.Fuzz(func(t *testing.T, kind byte, body []byte, nextKind byte, nextBody []byte) {
		_, _, _ = wire.ReadFrame(bytes.NewReader(body))
		text, encoded := transcribe(wire.Decode(body))
		if again, _ := transcribe(wire.Decode(encoded)); again != text {
			t.Errorf("%s became %s", text, again)
		}
		ops := []Op{OpPut("/a", nil), OpGet("/a"), OpDelete("/a")}
		for _, decode := range []func(response){
			func(r response) { _, _ = Txn{Then: ops}.decode(&r, r.err()) },
			func(r response) { ops[int(kind)%len(ops)].decode(0, &r.result) },
			func(r response) { new(route).learn(decodeMembers(&r.result)) },
			func(r response) { _ = new(conn).decodeHello(&r.result) },
		} {
			fields := wire.Decode(body)
			decode(decodeResponse(&fields))
		}
		c := busyClient()
		c.locked(func() { _ = c.onFrame(kind, body) })
		c.locked(func() {
			if c.conn != nil {
				_ = c.onFrame(nextKind, nextBody)
			}
			c.resumeCalls(uptime()+time.Hour, time.Second)
		})
		c.locked(func() { c.endAll(false); c.failCalls(ErrClosed) })
	})
}

func TestDeadlineCountsFromSendingAndNeverMovesBack(t *testing.T) {
	c, now := busyClient(), uptime()+time.Hour
	c.uptime = func() time.Duration { return now }
	renew := func(timeout uint64) {
		c.conn.sendRenewal(renewal{sent: now, session: c.session})
		now += 4 * time.Second
		_ = c.onFrame(wire.Alive, wire.Array(3).Uint(c.conn.lastRenewal).Uint(0).Uint(timeout))
	}
	renew(10000)
	renew(1000)
	h := c.newHold(&c.session.owner, func() {})
	child, cancel := context.WithCancel(h)
	defer cancel()
	if now += time.Second - 1; h.Err() != nil {
		t.Error("canceled too early")
	}
	// No timer runs here, as directly after a suspension.
	if now++; !isClosed(h.Done()) || h.cause() != ErrNotRenewed || child.Err() == nil {
		t.Error("not canceled at nine tenths of the timeout")
	}
}

func TestOnlyAClientThatHoldsNothingAndIsServedPollsRarely(t *testing.T) {
	for name, change := range map[string]func(*Client){
		"a lock":            func(c *Client) { c.newHold(&c.session.owner, nil) },
		"a lease":           func(c *Client) { c.addLease(&owner{id: 22}) },
		"an overdue answer": func(c *Client) { c.conn.unanswered.since = time.Now().Add(-time.Second) },
		"no leader":         func(c *Client) { c.conn.away = time.Millisecond },
	} {
		c := newClient(&settings{SessionTimeout: 4 * time.Second})
		c.conn, c.session = &conn{}, &session{}
		idle := c.idleInterval()
		if change(c); idle != 200*time.Millisecond || c.idleInterval() != 0 {
			t.Errorf("%v while idle, and %v with %s", idle, c.idleInterval(), name)
		}
	}
}

func TestProposedExpiryEndsLocksButSettlesNoWrite(t *testing.T) {
	c := busyClient()
	h := c.newHold(&c.session.owner, func() {})
	c.abandon(c.session.numbered[0], ErrTimeout)
	b := c.barrier()
	_ = c.onFrame(wire.Alive, wire.Array(2).Uint(c.conn.lastRenewal).Uint(uint64(ErrSessionEnded)))
	if h.Err() == nil || b.isPassed() {
		t.Error(h.Err(), b.isPassed())
	}
	if _ = c.onFrame(wire.Ended, wire.Array(1).Uint(6)); !b.isPassed() {
		t.Error("reads still wait after the end of the session")
	}
}

func TestCloseKeepsTheOutcomesOfEarlierWrites(t *testing.T) {
	c := busyClient()
	write := c.session.numbered[0]
	c.locked(func() { c.endAll(false) })
	_ = c.onFrame(wire.Ended, wire.Array(1).Uint(6))
	_ = c.onFrame(wire.Response, wire.Array(3).Uint(write.xid).Uint(0).Uint(9))
	if write.isPending() || write.err != nil {
		t.Error(write.err)
	}
}

func TestReleaseOutlastsARefusedLogin(t *testing.T) {
	c := busyClient()
	c.refuse(ErrWrongLogin)
	for l := range c.locks {
		request := l.release()
		if c.refuse(ErrWrongLogin); !request.isPending() {
			t.Error("the contender would stay for as long as the session")
		}
	}
}

func TestSleepMeterCountsOnlyForwardJumps(t *testing.T) {
	var m sleepMeter
	for _, step := range [][3]time.Duration{{1, 1, 1}, {2, 62, 62}, {3, -500, 63}, {4, -489, 74}} {
		if got := m.adjust(step[0]*time.Second, step[1]*time.Second); got != step[2]*time.Second {
			t.Error(step, got)
		}
	}
}

// tests/system/go/module.sh runs this in a time namespace that looks like a day of suspension.
func TestUptimeIncludesSuspendedTime(t *testing.T) {
	text, err := os.ReadFile("/proc/uptime")
	if err != nil {
		t.Skip("needs Linux")
	}
	kernel, _ := time.ParseDuration(strings.Fields(string(text))[0] + "s")
	if uptime() < kernel-time.Second { // a container may report less than the host's uptime
		t.Error(uptime(), kernel)
	}
}

// A scan for each lease would take so long with thousands that the client would lose its locks.
func TestEndingALeaseVisitsNoOtherLease(t *testing.T) {
	c := newClient(&settings{})
	lease := &Lease{client: c, owner: &owner{id: 21}}
	c.addLease(lease.owner)
	held := c.newHold(lease.owner, func() {})
	c.leases[nil], c.holds[nil], c.locks[nil] = true, true, true // a visit panics
	lease.Detach()
	if cause := held.cause(); cause != ErrClosed || len(c.leasesByID) != 0 {
		t.Fatalf("the lease has ended with %v, and %d remain", cause, len(c.leasesByID))
	}
}
