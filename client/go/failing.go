package synod

import "runtime"

// isPanicking reports whether its caller runs in a call that a panic has deferred.
func isPanicking() bool {
	callers := make([]uintptr, 64)
	count := runtime.Callers(0, callers)
	for ; count == len(callers); count = runtime.Callers(0, callers) {
		callers = make([]uintptr, 2*count)
	}
	for frames := runtime.CallersFrames(callers[:count]); ; {
		frame, hasMore := frames.Next()
		if frame.Function == "runtime.gopanic" {
			return true
		} else if !hasMore {
			return false
		}
	}
}

// keepDrain makes the record outlast the registration and the client if an operator has drained it, so
// that the successor of a failing program inherits the drain. Any other record reports the failure.
func (r *Registration) keepDrain() {
	r.hasFailed = r.err == nil
	if r.isOperatorDrained && r.err == nil {
		r.leavesRecord, r.client.leftRecords[r.path] = true, true
	}
}

// failedRecord returns the record that stays. It is critical once the operator ends the drain.
func (r *Registration) failedRecord() record {
	failed := r.wanted()
	failed.Health, failed.undrained, failed.sharing = Draining, Critical, sharing{IsLeaving: r.isShared}
	return failed
}

// inheritDrain takes over the drain that a failed registration of this client has left. The ensemble does
// that only for the record of another session.
func (r *Registration) inheritDrain(stored record) {
	if r.client.leftRecords[r.path] && r.hasSameEndpoint(stored) {
		r.followDrain(stored)
	}
}
