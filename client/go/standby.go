package synod

import (
	"context"
	"encoding/json"
	"time"
)

const (
	handoverLimit = time.Second            // how long a departing owner waits for a standby
	unusableDelay = 100 * time.Millisecond // how long an unusable standby leaves the record to the others
)

// sharing is the field through which processes with the same ID, address and port cooperate. Its rules
// are in "Several processes, one instance" in docs/internals/protocol.md.
type sharing struct {
	IsExpected bool `json:"expected,omitempty"` // set only with an own drain, so that a late standby takes the record
	HasStandby bool `json:"standby,omitempty"`
	IsLeaving  bool `json:"leaving,omitempty"`
	IsOwnDrain bool `json:"own_drain,omitempty"`
	HasFailed  bool `json:"failed,omitempty"` // written before the deletion of a crashing program's record, and never read
}

func decodeSharing(v *jsonValue) sharing {
	return sharing{v.get("expected").isTrue(), v.get("standby").isTrue(), v.get("leaving").isTrue(), v.get("own_drain").isTrue(), false}
}

type withoutStandby struct{}

func (withoutStandby) applyRegister(r *Registration) { r.neverStandsBy = true }

// WithoutStandby ends the registration with [ErrTakenOver] even if its successor has the same address
// and port. It suits a server that exits once a new copy shares its listening socket.
func WithoutStandby() RegisterOption { return withoutStandby{} }

func (r *Registration) hasSameEndpoint(stored record) bool {
	return stored.Address == r.instance.Address && stored.Port == r.instance.Port
}

// mayStandBy reports whether another owner's record still describes this process. A drained process
// does not stand by for the copy that replaces it, because it would drain the instance again.
func (r *Registration) mayStandBy(stored record, owner uint64) bool {
	isReplacement := r.isOperatorDrained && stored.Health != Draining && owner != r.known.owner
	return r.hasSameEndpoint(stored) && !isReplacement && !r.isSelfDrained && !r.neverStandsBy
}

// standBy takes another process's record if that leaves or has failed, and otherwise makes itself known.
func (r *Registration) standBy(ctx context.Context, s *session, node Node, stored, wanted record) error {
	shared, isUsable := stored.sharing, wanted.Health.takesTraffic()
	switch {
	case shared.IsLeaving:
		if !isUsable && wanted.Health != Draining {
			sleep(ctx, unusableDelay, nil)
		}
		return r.store(ctx, s, IfUnchanged(node))
	case shared.IsExpected && isUsable && !stored.Health.takesTraffic():
		return r.store(ctx, s, IfUnchanged(node))
	case shared.HasStandby:
		return nil
	case stored.Health == Draining && (shared.IsOwnDrain || !shared.IsExpected):
		return nil // its owner could take the change for an operator's drain
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(withoutByteOrderMark(node.Data), &fields); err != nil {
		return err
	}
	shared.HasStandby = true
	fields["sharing"] = encodeJSON(shared)
	_, err := r.client.write(ctx, s, OpSet(r.path, encodeJSON(fields), IfUnchanged(node)))
	return err
}

// runHandover offers the record to a standby, which would take an unannounced deletion for an operator's.
func (r *Registration) runHandover() {
	c, offer := r.client, (*call)(nil)
	c.locked(func() {
		if r.isShared {
			// The offer is no larger than the record, so that a quota cannot refuse it.
			leaving := r.wanted()
			leaving.failures, leaving.sharing = nil, sharing{IsLeaving: true, IsOwnDrain: leaving.sharing.IsOwnDrain}
			offer = r.submitIfOwner(func(isOwner Condition) Op { return OpSet(r.path, leaving.encode(), isOwner) })
		}
	})
	if offer == nil {
		return
	}
	r.awaitHandover(c.ctx, offer.session)
}

func (r *Registration) awaitHandover(ctx context.Context, from *session) {
	ctx, cancel := context.WithTimeout(ctx, handoverLimit)
	defer cancel()
	_ = r.client.await(ctx, &r.changed, func() (bool, error) { return r.known.owner != from.id, nil })
}

// offerBeforeDrain lets a standby take the record while it is still usable, so that one process's drain does not
// take the others out of service. It returns ErrConflict to have the record read again.
func (r *Registration) offerBeforeDrain(ctx context.Context, s *session, node Node, stored record) error {
	stored.sharing = sharing{IsLeaving: true}
	_, err := r.client.write(ctx, s, OpSet(r.path, stored.encode(), IfUnchanged(node)))
	if isAny(err, ErrTooLarge, ErrQuota, ErrDenied) {
		return r.store(ctx, s, IfUnchanged(node))
	} else if err != nil {
		return err
	}
	r.awaitHandover(ctx, s)
	return ErrConflict
}

// hasLeftToOthers reports whether err only says that the instance of a process that drains itself has another owner.
func (r *Registration) hasLeftToOthers(err error) bool {
	return r.isSelfDrained && isAny(err, ErrTakenOver)
}
