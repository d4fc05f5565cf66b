package synod

import (
	"bytes"
	"context"
	"time"
)

// run makes the record match the registration whenever either may have changed.
func (r *Registration) run(ctx context.Context) {
	c, reason := r.client, error(ErrClosed)
	defer func() {
		if reason == ErrClosed {
			r.runHandover()
		}
		c.locked(func() { r.end(reason) })
	}()
	for pause, retries := time.Hour, c.newRetrier(); sleep(ctx, pause, r.wake); {
		switch err := r.publish(ctx); {
		case isAny(err, ErrCanceled, ErrClosed):
			return
		case isAny(err, ErrTakenOver, ErrRemoved):
			isExpected := false
			if c.locked(func() { isExpected = r.hasLeftToOthers(err) }); !isExpected {
				c.warnf("%v", r.wrap("publish", err))
			}
			reason = err
			return
		case err != nil:
			pause = retries.fail(r.wrap("publish", err))
		default:
			pause = time.Hour
			retries.reset()
		}
		if r.runRewatch() {
			sleep(ctx, time.Second, nil) // without the permission to watch, this becomes polling
		}
	}
}

// runRewatch opens the record's watch again if it has ended, and reports whether it had.
func (r *Registration) runRewatch() (hasEnded bool) {
	r.client.locked(func() {
		if hasEnded = r.stream != nil && !r.client.streams[r.stream]; hasEnded {
			r.watch(0)
		}
	})
	return hasEnded
}

func (r *Registration) wanted() record {
	wanted := record{Instance: r.instance, maintenance: r.maintenance}
	isOwnDrain := r.isSelfDrained && !r.isOperatorDrained
	wanted.sharing = sharing{HasStandby: r.isShared, IsOwnDrain: isOwnDrain, IsExpected: isOwnDrain && r.isShared}
	for _, k := range r.checkers {
		if status := k.result.Status; (status == Warning || status == Critical) && len(wanted.failures) < maxChecks {
			wanted.failures = append(wanted.failures, k.result)
		}
		if r.instance.Health.takesTraffic() && healthRank[k.health()] > healthRank[wanted.Health] {
			wanted.Health = k.health()
		}
	}
	if isClosed(r.drained) {
		if !r.isSelfDrained {
			wanted.undrained = wanted.Health
		}
		wanted.Health = Draining
	}
	return wanted
}

// publish brings the record up to date, and reports the result to Update and State.
func (r *Registration) publish(ctx context.Context) error {
	c, edits := r.client, 0
	err := r.claimPath(ctx)
	r.wake.clear() // this attempt covers all earlier changes
	if c.locked(func() { edits = r.edits }); err == nil {
		err = r.converge(ctx)
	}
	c.locked(func() {
		if r.failure = err; !isOutage(err) && ctx.Err() == nil {
			r.published, r.publishErr = edits, err
			r.changed.notify()
		}
	})
	return err
}

// converge repeats reconcile while other writers interfere.
func (r *Registration) converge(ctx context.Context) error {
	for {
		err := r.reconcile(ctx)
		if isAny(err, ErrNoParent) {
			_, err = r.client.write(ctx, nil, r.serviceCreation())
			if err != nil && !isAny(err, ErrExists) {
				return err
			}
		} else if !isAny(err, ErrConflict, ErrExists, ErrNotFound, ErrSessionEnded) {
			return err
		}
	}
}

// reconcile reads the record, and writes it on the condition that it is unchanged. So it overwrites
// neither a drain nor a successor. Only the first write replaces whatever it finds.
func (r *Registration) reconcile(ctx context.Context) error {
	c := r.client
	var s *session
	var isUpToDate bool
	err := c.withSession(ctx, func(current *session) {
		if !r.owners[current.id] {
			r.known.revision = 0 // the ensemble may have been recreated
		}
		s, r.owners[current.id] = current, true
		isUpToDate = r.writer == s && r.isLatestWriteCurrent()
	})
	if err != nil || isUpToDate {
		return err
	}
	if r.writer == nil { // most instances are new, which saves the read
		if err := r.store(ctx, s, IfMissing("")); !isAny(err, ErrConflict) {
			return err
		}
	}
	node, err := c.Get(ctx, r.path)
	if isAny(err, ErrNotFound) {
		return r.create(ctx, s, node.Revision)
	} else if err != nil {
		return err
	}
	stored, wanted, isForeign := decodeRecord(r.id, node.Data), record{}, false
	c.locked(func() {
		if isForeign = node.Kind != KindSuspect && !r.owners[node.Owner]; r.writer == nil {
			r.isShared = r.isShared || isForeign && node.Kind == KindEphemeral && r.hasSameEndpoint(stored)
			r.inheritDrain(stored)
		} else {
			r.observe(stored, node.Owner, node.Modified)
		}
		wanted, err = r.wanted(), r.dismissal
	})
	hasWantedState := stored.Health == wanted.Health || stored.hasHostCheck
	switch {
	case err != nil:
		return err
	case r.writer == nil && stored.Health == Draining:
		// The ensemble may pass an operator's drain on to the new record, so that is read again.
		err = r.store(ctx, s, IfUnchanged(node))
		r.written = nil
		return firstError(err, ErrConflict)
	case r.writer == nil:
	case isForeign && node.Kind != KindEphemeral:
		return ErrTakenOver
	case isForeign:
		return r.standBy(ctx, s, node, stored, wanted)
	case wanted.sharing.IsExpected && node.Owner == s.id && stored.Health.takesTraffic() && !stored.sharing.IsLeaving:
		return r.offerBeforeDrain(ctx, s, node, stored)
	case r.writer == s && node.Owner == s.id && hasWantedState && bytes.Equal(r.written, wanted.encode()):
		return nil
	}
	return r.store(ctx, s, IfUnchanged(node))
}

// isLatestWriteCurrent reports whether the watch has shown no change since a write that is still wanted.
func (r *Registration) isLatestWriteCurrent() bool {
	return r.client.streams[r.stream] && r.known.revision == r.writtenAt && bytes.Equal(r.written, r.wanted().encode())
}

// create writes the record, which was missing at a revision, unless an operator has removed it.
func (r *Registration) create(ctx context.Context, s *session, missingAt uint64) error {
	c, wasOwner := r.client, false
	// Only the watch knows the cause of the deletion, and it can be behind the read.
	err := c.await(ctx, &r.changed, func() (bool, error) {
		wasOwner = r.writer == s && !r.isStandby
		return !r.known.exists || r.known.revision > missingAt || !c.streams[r.stream], r.dismissal
	})
	if err != nil {
		return err
	}
	if !wasOwner {
		return r.store(ctx, s, IfMissing(""))
	}
	// If the session still executes a write, it has outlived its record.
	if _, err := c.write(ctx, s, filler); !isAny(err, ErrNotFound, ErrConflict, ErrDenied) {
		return err
	}
	return ErrRemoved
}

func (r *Registration) store(ctx context.Context, s *session, condition Condition) error {
	c, wanted := r.client, record{}
	c.locked(func() { wanted = r.wanted() })
	data, revision, err := wanted.encode(), uint64(0), error(ErrTooLarge)
	r.written = nil
	if len(data) <= maxRecordBytes {
		revision, err = r.put(ctx, s, data, condition)
	}
	if isAny(err, ErrTooLarge, ErrQuota, ErrNoSpace) { // the state matters more than its reasons
		wanted.maintenance, wanted.failures = "", nil
		revision, err = r.put(ctx, s, wanted.encode(), condition)
	}
	if err != nil {
		return err
	}
	r.writer, r.written, r.writtenAt = s, data, revision
	c.locked(func() {
		if r.observe(wanted, s.id, revision); r.stream == nil {
			delete(c.leftRecords, r.path)
			r.watch(revision + 1)
		}
	})
	return nil
}

// put creates a missing record together with its service. If that is refused, a plain write follows: it
// needs no permission on the service's node, and its error has a message.
func (r *Registration) put(ctx context.Context, s *session, data []byte, condition Condition) (revision uint64, err error) {
	put := OpPut(r.path, data, Ephemeral(), condition)
	if condition.comparison().field == fieldExists {
		txn := Txn{If: []Condition{IfExists(r.servicePath)}, Then: []Op{put}, Else: []Op{r.serviceCreation(), put}}
		if result, err := r.client.transact(ctx, s, txn); err == nil || isOutage(err) || isAny(err, ErrConflict) {
			return result.Revision, err
		}
	}
	result, err := r.client.write(ctx, s, put)
	return result.Revision, err
}

func (r *Registration) serviceCreation() Op {
	return OpCreate(r.servicePath, nil, WithParents(), withKind(KindService, 0, 0))
}
