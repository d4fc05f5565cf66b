package synod

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// A Code is the kind of an error. Test for one with errors.Is:
//
//	if errors.Is(err, synod.ErrNotFound) { ... }
type Code uint64

// The errors of the protocol, with its numbers. A write that fails with any error except
// ErrUnknownOutcome has changed nothing.
const (
	ErrNotFound       Code = 1
	ErrExists         Code = 2
	ErrNoParent       Code = 3
	ErrNotEmpty       Code = 4
	ErrConflict       Code = 5
	ErrCompacted      Code = 6
	ErrSessionEnded   Code = 7
	ErrNoChildren     Code = 8
	ErrNoLease        Code = 9
	ErrFenced         Code = 10
	ErrNotHeld        Code = 11
	ErrHeld           Code = 12
	ErrNotALock       Code = 13
	ErrLimit          Code = 14
	ErrQuota          Code = 15
	ErrSessionMoved   Code = 16
	ErrBadPath        Code = 20
	ErrReserved       Code = 21
	ErrTooLarge       Code = 22
	ErrBadArgument    Code = 23
	ErrBadMessage     Code = 24
	ErrUnsupported    Code = 25
	ErrBadConfig      Code = 26
	ErrWrongProtocol  Code = 30
	ErrWrongCluster   Code = 31
	errWrongSecret    Code = 34
	ErrUntrusted      Code = 35
	ErrDenied         Code = 36
	ErrWrongLogin     Code = 37
	ErrRetry          Code = 40
	ErrNoQuorum       Code = 41
	ErrBusy           Code = 42
	ErrNoSpace        Code = 43
	errOutOfOrder     Code = 44
	ErrTimeout        Code = 45
	ErrUnknownOutcome Code = 46
	ErrClosed         Code = 47
	ErrCanceled       Code = 48
)

// The errors that only this package reports.
const (
	ErrNoLeader Code = 1000 + iota
	ErrNoInstance
	ErrTakenOver
	ErrRemoved
	ErrNotRenewed
)

var codeTexts = map[Code]string{
	ErrNotFound:       "no such node",
	ErrExists:         "the node already exists",
	ErrNoParent:       "the parent node does not exist",
	ErrNotEmpty:       "the node has children",
	ErrConflict:       "a condition failed",
	ErrCompacted:      "the requested revision has been compacted",
	ErrSessionEnded:   "the session has ended",
	ErrNoChildren:     "a node owned by a session or lease cannot have children",
	ErrNoLease:        "no such lease or session",
	ErrFenced:         "the lock or claim is not held with this fencing token",
	ErrNotHeld:        "the lock is not held",
	ErrHeld:           "the lock has another holder",
	ErrNotALock:       "the node is not a lock",
	ErrLimit:          "a resource limit is reached",
	ErrQuota:          "quota exceeded",
	ErrSessionMoved:   "another connection has taken over the session",
	ErrBadPath:        "the path is not valid",
	ErrReserved:       "/synod is reserved for system nodes",
	ErrTooLarge:       "the data or message exceeds the size limit",
	ErrBadArgument:    "an argument is out of range or conflicts with another",
	ErrBadMessage:     "the message is malformed",
	ErrUnsupported:    "the server does not support this operation",
	ErrBadConfig:      "the configuration is not valid",
	ErrWrongProtocol:  "protocol mismatch",
	ErrWrongCluster:   "the peer belongs to another cluster",
	errWrongSecret:    "the session's secret is wrong",
	ErrUntrusted:      "the TLS handshake failed",
	ErrDenied:         "permission denied",
	ErrWrongLogin:     "authentication failed",
	ErrRetry:          "the member is temporarily unable to serve the request",
	ErrNoQuorum:       "cannot reach a quorum of members",
	ErrBusy:           "too many requests or connections",
	ErrNoSpace:        "the disk is nearly full: only reads and deletes are accepted",
	errOutOfOrder:     "an earlier write of this session is missing",
	ErrTimeout:        "timed out",
	ErrUnknownOutcome: "the write may or may not have been applied",
	ErrClosed:         "closed",
	ErrCanceled:       "canceled",
	ErrNoLeader:       "the election has no leader",
	ErrNoInstance:     "the service has no usable instance",
	ErrTakenOver:      "another client has registered this instance",
	ErrRemoved:        "another client has removed this instance",
	ErrNotRenewed:     "the session or lease was not renewed in time",
}

func (c Code) Error() string {
	if text, ok := codeTexts[c]; ok {
		return text
	}
	return fmt.Sprintf("error %d", uint64(c))
}

// isRetry reports whether a member that sent c wants the request again.
func (c Code) isRetry() bool {
	const firstLocalFault, lastLocalFault = 60, 63 // of the member's disk or memory
	return c >= ErrRetry && c <= ErrClosed && c != ErrNoSpace || c >= firstLocalFault && c <= lastLocalFault
}

// An Error describes a failed call. It matches its Code and its Err with errors.Is.
type Error struct {
	Op      string // such as "put"; may be empty
	Path    string // may be empty
	Code    Code
	Message string // details for people; may be empty
	Err     error  // the cause, such as context.DeadlineExceeded; may be nil
}

func (e *Error) Error() string {
	text := e.Code.Error()
	if e.Op != "" {
		text = "synod: " + strings.TrimSuffix(e.Op+" "+e.Path, " ") + ": " + text
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	if e.Message != "" {
		text += ": " + e.Message
	}
	return text
}

// Is reports whether target is the error's Code.
func (e *Error) Is(target error) bool { return target == e.Code }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

func errorf(code Code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// toError returns a copy of err as an Error.
func toError(err error) *Error {
	switch e := err.(type) {
	case *Error:
		clone := *e
		return &clone
	case Code:
		return &Error{Code: e}
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return &Error{Code: ErrTimeout, Err: err}
	case errors.Is(err, context.Canceled):
		return &Error{Code: ErrCanceled, Err: err}
	}
	return &Error{Code: ErrBadMessage, Err: err}
}

// opError names the public call that failed. It returns nil for nil.
func opError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	e := toError(err)
	e.Op, e.Path = op, path
	return e
}

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func messageOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// contextError is ctx.Err, but waits for a timer that is due. Package net checks the deadline itself.
func contextError(ctx context.Context) error {
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline && time.Until(deadline) <= 0 {
		<-ctx.Done()
	}
	return ctx.Err()
}

func isAny(err error, codes ...Code) bool {
	for _, code := range codes {
		if errors.Is(err, code) {
			return true
		}
	}
	return false
}

// isOutage reports whether err comes from an outage, after which the same steps can succeed.
func isOutage(err error) bool { return isAny(err, ErrTimeout, ErrUnknownOutcome, ErrSessionEnded) }
