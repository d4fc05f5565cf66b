package synod

import (
	"context"
	"errors"
	"sync"
)

// A RegisterOption modifies [Client.Register]. A [Check] is one.
type RegisterOption interface{ applyRegister(*Registration) }

// A Registration keeps an instance registered, also in later sessions.
type Registration struct {
	client                      *Client
	servicePath                 string
	isBackground, neverStandsBy bool
	cancel                      context.CancelFunc
	wake                        signal
	done                        chan struct{}
	updating                    sync.Mutex

	// The client's mu guards these.
	id, path          string // set once the address is known
	derivedAddress    string // replaces a missing or wildcard address
	instance          Instance
	checkers          []*checker
	maintenance       string
	drained           chan struct{} // replaced when an operator ends the drain
	isSelfDrained     bool
	isOperatorDrained bool
	leavesRecord      bool // see keepDrain
	hasFailed         bool
	isStandby         bool // the record's latest owner was another process
	isShared          bool // another process may stand by
	known             observation
	owners            set[uint64] // the sessions in which it has tried to write
	stream            *stream     // nil until the first write
	edits, published  int         // how many changes of instance were made, and how many of them were attempted
	publishErr        error
	failure           error // of the latest attempt to publish
	dismissal         error // ErrTakenOver or ErrRemoved, once that was observed
	changed           broadcast
	err               error // why it has ended
	removal           *call

	// Only the goroutine that publishes uses these.
	writer    *session // of the latest successful write
	written   []byte
	writtenAt uint64 // its revision
}

// Register adds an instance to a service until Deregister is called or the client is closed. It
// replaces an instance with the same ID. With checks, of which there may be 8, the instance has the
// worst of their results and its own Health, and is Starting until each has a result.
//
// If another process then registers the same ID, address and port, this one stands by, and takes the
// instance back when the other has gone. Any other successor ends the registration.
func (c *Client) Register(ctx context.Context, service string, instance Instance, options ...RegisterOption) (*Registration, error) {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	r := &Registration{client: c, wake: newSignal(), drained: make(chan struct{}), done: make(chan struct{}), owners: set[uint64]{}}
	for _, option := range options {
		option.applyRegister(r)
	}
	err := r.prepare(service, instance.clone())
	if err == nil {
		err = r.start(ctx)
	}
	if err != nil {
		return nil, opError("register", service, err)
	}
	return r, nil
}

func (r *Registration) prepare(service string, in Instance) (err error) {
	if r.servicePath, err = servicePath(service); err != nil {
		return err
	}
	for i, k := range r.checkers {
		if i >= maxChecks || k.Run == nil || k.Interval < 0 || k.Timeout < 0 || k.Rise < 0 || k.Fall < 0 {
			return errorf(ErrBadArgument, "there may be 8 checks, each with a function and without negative numbers")
		}
		if k.invalid != nil {
			return k.invalid
		}
	}
	if in.lacksAddress() {
		r.checkers = append(r.checkers, r.newAddressChecker())
	}
	return r.setInstance(in)
}

// claimPath completes the address and the ID, unless that has been done.
func (r *Registration) claimPath(ctx context.Context) (err error) {
	if r.path != "" {
		return nil
	}
	c, first := r.client, r.Instance()
	if first.lacksAddress() {
		if first.Address, err = c.localAddress(ctx, first.Address); err != nil {
			return err
		}
	}
	r.updating.Lock()
	defer r.updating.Unlock()
	c.mu.Lock()
	defer c.unlock()
	in := r.instance
	if in.lacksAddress() {
		in.Address, r.derivedAddress = first.Address, first.Address
	}
	in.ID = in.completeID()
	path := r.servicePath + "/" + in.ID
	if c.registered[path] != nil {
		return errorf(ErrExists, "this client has already registered %s", in.ID)
	}
	if err = r.setInstance(in); err == nil {
		r.id, r.path, c.registered[path] = in.ID, path, r
	}
	return err
}

func (r *Registration) start(ctx context.Context) (err error) {
	c := r.client
	life, cancel := context.WithCancel(c.ctx)
	if r.cancel = cancel; !r.isBackground {
		err = r.publish(ctx)
	} else if !r.instance.lacksAddress() {
		err = r.claimPath(ctx)
	}
	c.mu.Lock()
	defer c.unlock()
	if err == nil {
		err = c.spawn(func() { r.run(life) })
	}
	if err != nil {
		r.end(err)
		return err
	}
	for _, k := range r.checkers {
		k, run := k, k.Run
		k.Run = func(ctx context.Context) (err error) {
			c.callbacks.call(func() { err = run(ctx) })
			return err
		}
		c.workers.Go(func() { k.run(life, func(err error) { r.report(life, k, err) }) })
	}
	return nil
}

// name acquires mu.
func (r *Registration) name() (name string) {
	r.client.locked(func() { name = orDefault(r.path, r.servicePath) })
	return name
}

func (r *Registration) wrap(op string, err error) error { return opError(op, r.name(), err) }

func (r *Registration) report(ctx context.Context, k *checker, err error) {
	hasChanged, logf := false, r.client.logf
	r.client.locked(func() {
		if hasChanged = ctx.Err() == nil && k.take(err); hasChanged {
			r.wake.notify()
		}
	})
	if errors.As(err, new(privateError)) || err == errAddressLost {
		logf = r.client.warnf
	}
	if hasChanged && err != nil { // only this goroutine changes the result
		logf("synod: %s: %s is %s: %v", r.name(), k.result.ID, k.result.Status, err)
	}
}

func (r *Registration) setInstance(in Instance) error {
	const reserve = 100 // for a longer state, and for the field "sharing"
	in.Health, in.Weight = orDefault(in.Health, Passing), orDefault(in.Weight, defaultWeight)
	complete := in
	if r.path == "" && in.lacksAddress() { // claimPath checks it again
		complete.Address, complete.ID = "pending", orDefault(in.ID, "pending")
	} else if r.path == "" {
		complete.ID = in.completeID()
	}
	switch err := complete.validate(); {
	case err != nil:
		return &Error{Code: ErrBadArgument, Err: err}
	case r.path != "" && in.ID != r.id:
		return errorf(ErrBadArgument, "the ID cannot change")
	case len(record{Instance: in}.encode()) > maxRecordBytes-reserve:
		return errorf(ErrTooLarge, "the record of an instance has at most 64 KiB")
	}
	r.instance = in
	if in.Health == Draining {
		r.isSelfDrained = true
		r.closeDrained()
	}
	r.edits++
	r.wake.notify()
	return nil
}

// Instance returns a copy of the instance, with its defaults and its current health.
func (r *Registration) Instance() (in Instance) {
	r.client.locked(func() { in = r.wanted().clone() })
	return in
}

// Update lets edit change the instance, except for its ID, and waits until that is published. If the
// write fails or ctx ends first, a valid change is still published when that becomes possible. A
// standby only keeps the change for when it takes the instance back.
func (r *Registration) Update(ctx context.Context, edit func(*Instance)) error {
	number, err := r.runEdit(edit)
	if err == nil {
		ctx, cancel := r.client.limit(ctx)
		defer cancel()
		err = r.client.await(ctx, &r.changed, func() (bool, error) {
			isAttempted, err := r.published >= number, r.err
			if isAttempted {
				err = r.publishErr
			}
			if r.hasLeftToOthers(err) {
				return true, nil
			}
			return isAttempted, err
		})
	}
	return r.wrap("update", err)
}

func (r *Registration) runEdit(edit func(*Instance)) (number int, err error) {
	r.updating.Lock()
	defer r.updating.Unlock()
	in := r.instance.clone() // it changes only while updating is held
	r.client.callbacks.call(func() { edit(&in) })
	r.client.locked(func() {
		err = r.setInstance(in.clone())
		number = r.edits
	})
	return number, err
}

// Drain sets the health to Draining, so that lookups stop returning the instance. That is permanent:
// use Critical for a pause.
//
// If another process stands by, such as a worker that shares the port, that takes the instance instead,
// and this registration ends with [ErrTakenOver]. Drain waits up to a second for that, and returns nil.
func (r *Registration) Drain(ctx context.Context) error {
	return r.Update(ctx, func(in *Instance) { in.Health = Draining })
}

// Drained is closed when the instance will get no more new traffic: it was drained, by an operator or
// by Drain, or the registration has ended. Deregistering ends an operator's drain, so a program that
// exits now gets traffic again after a restart. If the operator ends the drain, later calls return a new
// channel.
func (r *Registration) Drained() (drained <-chan struct{}) {
	r.client.locked(func() { drained = r.drained })
	return drained
}

// Done is closed when the registration has ended.
func (r *Registration) Done() <-chan struct{} { return r.done }

// Err returns nil until Done is closed, and then [ErrTakenOver], [ErrRemoved] or [ErrClosed]. Other
// failures are retried, and State reports them.
func (r *Registration) Err() (err error) {
	r.client.locked(func() { err = r.err })
	return r.wrap("registration", err)
}

// A RegistrationState says whether the ensemble has a registration's record.
type RegistrationState string

// The states of registrations.
const (
	RegistrationPending RegistrationState = "pending"    // the record is missing or may have expired; the client keeps trying
	RegistrationActive  RegistrationState = "registered" // this process owns the record
	RegistrationStandby RegistrationState = "standby"    // another process with the same address and port owns it
	RegistrationEnded   RegistrationState = "ended"      // Done is closed
)

// State returns the current state, without a request. The error, if any, says why the registration is
// pending or has ended, or why its record may be out of date.
func (r *Registration) State() (state RegistrationState, err error) {
	c := r.client
	c.locked(func() {
		state, err = RegistrationPending, firstError(r.err, c.problem(), r.failure)
		switch s := c.session; {
		case r.err != nil:
			state = RegistrationEnded
		case c.refusal != nil || r.dismissal != nil || r.known.owner == 0:
		case r.isStandby:
			state = RegistrationStandby
		case s == nil || s.id != r.known.owner:
		case s.isSafe(c.uptime()):
			state = RegistrationActive
		default:
			err = firstError(err, ErrNotRenewed)
		}
	})
	return state, r.wrap("registration", err)
}

// Deregister ends the registration and removes the instance, unless another client has taken it over.
// Like [Lock.Unlock], it takes effect even if ctx has ended, and returns soon during an outage. If
// another process may stand by, it first waits up to a second for that to take the instance.
//
// During a panic, an instance that an operator has drained stays, as it does for [Client.Close].
func (r *Registration) Deregister(ctx context.Context) error {
	if isPanicking() {
		r.client.locked(r.keepDrain)
	}
	r.cancel()
	if <-r.done; r.removal == nil {
		return nil
	}
	var s *session
	r.client.locked(func() { s = r.removal.session })
	err := r.client.confirm(ctx, r.removal, s.remaining(r.client.uptime()))
	if isAny(err, ErrNotFound, ErrConflict, ErrSessionEnded, ErrClosed) {
		return nil
	}
	return r.wrap("deregister", err)
}

// end removes the record if the current session owns it. That of an expired session goes by itself.
func (r *Registration) end(reason error) {
	c := r.client
	r.err = reason
	r.cancel()
	if r.stream != nil {
		r.stream.end(ErrClosed)
	}
	if r.hasFailed && !r.leavesRecord {
		failed := r.wanted()
		failed.sharing = sharing{IsLeaving: r.isShared, HasFailed: true}
		r.submitIfOwner(func(isOwner Condition) Op { return OpSet(r.path, failed.encode(), isOwner) })
	}
	r.removal = r.submitIfOwner(func(isOwner Condition) Op {
		if r.leavesRecord {
			return OpSet(r.path, r.failedRecord().encode(), isOwner)
		}
		return OpDelete(r.path, isOwner)
	})
	delete(c.registered, r.path)
	r.closeDrained()
	close(r.done)
	r.changed.notify()
}

// submitIfOwner submits a write that is never abandoned, unless the current session cannot own the record.
func (r *Registration) submitIfOwner(op func(isOwner Condition) Op) *call {
	c, s := r.client, r.client.session
	if s == nil || !r.owners[s.id] || c.isClosed {
		return nil
	}
	request := op(Compare("", FieldOwner, Equal, s.id)).call(s)
	request.isCleanup = true
	return c.submit(request)
}
