/* The transitions of a registration; machine.h has the diagram, and registration_step() is last. */
#include "client/discovery/register/machine.h"

#include <stdio.h>
#include <string.h>

#define RETRY_MIN_MS        100
#define RETRY_DOUBLINGS_MAX 6
#define WATCH_RETRY_MS      1000
#define HANDOVER_DEFAULT_MS 1000
#define READ_TIMEOUT_MS     5000 /* deregistering may have to wait for the read */

/* ---- predicates ---- */

static bool
may_have_executed(int error)
{
	return error == SYNOD_UNKNOWN || error == SYNOD_SESSION_ENDED;
}

static bool
is_transient(int error)
{
	return may_have_executed(error) || error == SYNOD_TIMEOUT || error == SYNOD_NO_QUORUM ||
	       error == SYNOD_BUSY || error == SYNOD_NO_MEMORY;
}

static bool
is_permanent(int error)
{
	return error == SYNOD_BAD_PATH || error == SYNOD_RESERVED || error == SYNOD_TOO_LARGE ||
	       error == SYNOD_BAD_ARGUMENT || error == SYNOD_BAD_MESSAGE ||
	       error == SYNOD_UNSUPPORTED || error == SYNOD_NO_CHILDREN || error == SYNOD_NOT_EMPTY;
}

/* The record was not as the write required. */
static bool
is_conflict(int error)
{
	return error == SYNOD_CONFLICT || error == SYNOD_EXISTS || error == SYNOD_NOT_FOUND;
}

static bool
acquires(enum record_request kind)
{
	return kind == RECORD_CLAIM || kind == RECORD_CREATE || kind == RECORD_TAKE ||
	       kind == RECORD_INHERITED;
}

static bool
was_refused(const struct registration_machine *m, enum record_request kind)
{
	return (m->refused & 1U << kind) != 0;
}

/* Nothing of this registration can have taken effect yet. */
static bool
is_first_attempt(const struct registration_machine *m)
{
	return m->ownership == OWNED_NEVER && m->state != REGISTRATION_STANDBY;
}

/* Until this holds, the stored record is an earlier process's, and its fate does not matter. */
static bool
has_joined(const struct registration_machine *m)
{
	return m->ownership == OWNED_CERTAINLY || m->state == REGISTRATION_STANDBY;
}

static bool
is_idle_standby(const struct registration_machine *m)
{
	return m->state == REGISTRATION_STANDBY && m->next.kind == RECORD_NO_REQUEST;
}

static bool
may_own(const struct registration_machine *m)
{
	return m->state == REGISTRATION_OWNING ||
	       (m->in_flight == m->next.kind && acquires(m->in_flight));
}

/* A standby that is cut off cannot announce itself, so `shared` always counts. */
static bool
may_be_watched(const struct registration_machine *m)
{
	return m->options.is_shared || m->peers >= PEERS_POSSIBLE;
}

static bool
drains_itself(const struct registration_machine *m)
{
	return !m->record.is_drained && own_record_health(&m->record) == SYNOD_DRAINING;
}

bool
registration_has_session(const struct registration_machine *machine, uint64_t session)
{
	for (unsigned i = 0; i < REGISTRATION_SESSIONS_KEPT && session != 0; i++) {
		if (machine->sessions[i] == session)
			return true;
	}
	return false;
}

/* ---- facts ---- */

static void
note_session(struct registration_machine *m, uint64_t session)
{
	if (session == 0 || registration_has_session(m, session))
		return;
	memmove(m->sessions + 1, m->sessions, sizeof m->sessions - sizeof m->sessions[0]);
	m->sessions[0] = session;
}

static void
note_peers(struct registration_machine *m, enum peer_evidence evidence)
{
	if (m->peers < evidence)
		m->peers = evidence;
}

static void
note_revision(struct registration_machine *m, uint64_t revision)
{
	if (m->known_revision < revision)
		m->known_revision = revision;
}

static void
note_written(struct registration_machine *m, uint64_t revision)
{
	m->written_revision = revision;
	note_revision(m, revision);
	m->failures = 0;
	m->current.error = SYNOD_OK;
}

static void
note_message(struct registration_machine *m, const char *message)
{
	snprintf(m->message, sizeof m->message, "%s", message != NULL ? message : "");
}

/* Decide the result of synod_service_register(). */
static void
decide(struct registration_machine *m, int error)
{
	if (m->register_error == REGISTRATION_UNDECIDED)
		m->register_error = error;
}

/* Set the status of an owner or a standby. */
static void
refresh_status(struct registration_machine *m)
{
	if (m->record.is_drained)
		m->current.status = SYNOD_SERVICE_DRAINED;
	else if (m->state != REGISTRATION_STANDBY)
		m->current.status = SYNOD_SERVICE_REGISTERED;
	else
		m->current.status =
			m->options.is_shared ? SYNOD_SERVICE_STANDBY : SYNOD_SERVICE_TAKEN_OVER;
}

/* DRAINED is the record at REVISION if an operator has drained it, and otherwise NULL. */
static void
follow_drain(struct registration_machine *m, uint64_t revision, const struct record *drained)
{
	if (revision < m->known_revision)
		return;
	m->known_revision = revision;
	if (!own_record_follow_drain(&m->record, drained))
		return;
	if (drained != NULL && m->state != REGISTRATION_STANDBY && m->peers == PEERS_STANDING_BY)
		m->peers = PEERS_SEEN; /* standbys that are still alive announce themselves again */
	if (m->current.status != SYNOD_SERVICE_PENDING)
		refresh_status(m);
}

/* Learn from NODE, which belongs to this handle or has no owner. */
static void
read_own(struct registration_machine *m, const struct synod_node *node)
{
	const struct slice text = {node->data, node->size};
	struct sharing sharing;
	struct record *record;

	if (has_joined(m))
		note_revision(m, node->stat.modified);
	if (!m->record.is_drained && own_record_is_latest(&m->record, text))
		return;
	sharing = sharing_read(text);
	if (node->stat.owner != 0 && sharing.has_standby)
		note_peers(m, PEERS_STANDING_BY);
	if (!has_joined(m) || own_record_wrote_draining(&m->record, text) ||
	    (node->stat.owner == 0 && sharing.is_own_drain))
		return;
	record = own_record_parse(&m->record, text);
	if (record != NULL)
		follow_drain(m, node->stat.modified,
		             record->instance.health == SYNOD_DRAINING ? record : NULL);
	record_release(record);
}

/* Learn from NODE, which has another owner, and return true if that is a peer. */
static bool
read_peer(struct registration_machine *m, const struct synod_node *node)
{
	note_peers(m, PEERS_NONE);
	if (!standby_follow(&m->standby, &m->record, node))
		return false;
	note_peers(m, m->standby.peer.sharing.has_standby ? PEERS_STANDING_BY : PEERS_SEEN);
	return true;
}

/* Has an operator replaced the record with a persistent instance? */
static bool
is_replaced(const struct registration_machine *m, const struct synod_stat *stat)
{
	return has_joined(m) && stat->kind == SYNOD_PERSISTENT && stat->owner == 0;
}

/* ---- transitions ---- */

static void
plan(struct registration_machine *m, enum record_request kind)
{
	buffer_fini(&m->next.text);
	m->next = (struct registration_request){.kind = kind};
	m->is_backing_off = false;
}

/* Plan a write that requires the record to be as in STAT. */
static void
plan_if_unchanged(struct registration_machine *m, enum record_request kind,
                  const struct synod_stat *stat)
{
	plan(m, kind);
	m->next.owner = stat->owner;
	m->next.modified = stat->modified;
}

/* Plan the first request of an attempt to own the record. */
static void
plan_attempt(struct registration_machine *m)
{
	bool reads_first = m->options.reads_first && !was_refused(m, RECORD_READ);

	if (m->record.lacks_address)
		plan(m, RECORD_FIND_ADDRESS);
	else
		plan(m, is_first_attempt(m) && !reads_first ? RECORD_CLAIM : RECORD_READ);
}

/* Delay the planned request. */
static void
back_off(struct registration_machine *m, struct registration_actions *actions)
{
	m->is_backing_off = true;
	actions->retry_timer_ms = RETRY_MIN_MS << m->failures;
	m->failures += m->failures < RETRY_DOUBLINGS_MAX;
}

static void
enter_ended(struct registration_machine *m)
{
	m->state = REGISTRATION_ENDED;
	plan(m, RECORD_NO_REQUEST);
}

static void
enter_deleting(struct registration_machine *m)
{
	m->state = REGISTRATION_DELETING;
	plan(m,
	     m->leaves_record || ((may_be_watched(m) || m->has_failed) && !m->record.lacks_address)
	             ? RECORD_MARK
	             : RECORD_DELETE);
}

/* STATUS is final. */
static void
end_with(struct registration_machine *m, enum synod_service_status status, int error)
{
	m->current = (struct registration_status){status, error};
	decide(m, error);
	if (m->has_unconfirmed_write)
		enter_deleting(m);
	else
		enter_ended(m);
}

static void
enter_acquiring(struct registration_machine *m, int error)
{
	m->state = REGISTRATION_ACQUIRING;
	m->current = (struct registration_status){SYNOD_SERVICE_PENDING, error};
	plan_attempt(m);
}

static void
enter_owning(struct registration_machine *m, const struct synod_result *written)
{
	if (m->peers == PEERS_UNKNOWN)
		m->peers = written->node.stat.version > 0 ? PEERS_POSSIBLE : PEERS_NONE;
	if (m->standby.peer.revision < written->revision)
		standby_forget(&m->standby);
	m->state = REGISTRATION_OWNING;
	m->has_unconfirmed_write = false;
	m->ownership = OWNED_CERTAINLY;
	note_session(m, written->node.stat.owner);
	note_written(m, written->revision);
	refresh_status(m);
	decide(m, SYNOD_OK);
	plan_if_unchanged(m, RECORD_UPDATE, &written->node.stat);
}

/* Become or stay a standby.  An attempt to own the record continues. */
static void
enter_standby(struct registration_machine *m)
{
	if (m->state == REGISTRATION_OWNING)
		plan(m, RECORD_NO_REQUEST);
	if (m->state != REGISTRATION_STANDBY)
		m->current.status = SYNOD_SERVICE_TAKEN_OVER;
	m->state = REGISTRATION_STANDBY;
	m->peers = PEERS_STANDING_BY;
	m->current.error = SYNOD_OK;
	if (m->standby.peer.record != NULL)
		follow_drain(m, m->standby.peer.revision, standby_drained_record(&m->standby));
	if (m->options.is_shared)
		refresh_status(m);
	decide(m, SYNOD_OK);
}

/* A standby without `shared` stays TAKEN_OVER until it owns the record again. */
static void
set_pending(struct registration_machine *m, int error)
{
	if (m->state != REGISTRATION_STANDBY || m->options.is_shared)
		m->current = (struct registration_status){SYNOD_SERVICE_PENDING, error};
}

/* At REVISION the record was TAKEN_OVER, REMOVED, a peer's (STANDBY), or just missing (PENDING).  A
 * write in flight may be executed after that, so its response decides. */
static void
on_loss(struct registration_machine *m, enum synod_service_status status, uint64_t revision)
{
	if (acquires(m->in_flight)) {
		m->loss.status = status;
		m->loss.revision = revision;
	} else if (!has_joined(m)) {
		return;
	} else if (status == SYNOD_SERVICE_STANDBY) {
		enter_standby(m);
	} else if (status != SYNOD_SERVICE_PENDING) {
		end_with(m, status, SYNOD_OK);
	} else if (m->state == REGISTRATION_OWNING) {
		enter_acquiring(m, SYNOD_NOT_FOUND);
	}
}

/* ---- deregistering: hand over, or else drain, and then delete ---- */

static void
begin_deletion(struct registration_machine *m, struct registration_actions *actions)
{
	if (m->goal < GOAL_DELETE)
		m->goal = GOAL_DELETE;
	decide(m, SYNOD_CLOSED);
	actions->departure_timer_ms = m->delete_timeout_ms;
	if (is_idle_standby(m) || m->next.kind == RECORD_ANNOUNCE)
		enter_ended(m);
	else if (m->state < REGISTRATION_DELETING)
		enter_deleting(m);
}

static void
begin_drain(struct registration_machine *m, struct registration_actions *actions)
{
	if (m->state != REGISTRATION_OWNING || m->drain_ms == 0) {
		begin_deletion(m, actions);
		return;
	}
	m->goal = GOAL_DRAIN;
	m->record.is_draining = m->record.is_dirty = true;
	actions->departure_timer_ms = m->drain_ms;
}

/* Return false if no standby can be waiting for the record. */
static bool
begin_handover(struct registration_machine *m, struct registration_actions *actions)
{
	if (m->goal != GOAL_REGISTER || !may_own(m) || m->peers < PEERS_SEEN)
		return false;
	m->goal = GOAL_HAND_OVER;
	m->record.is_dirty = true;
	actions->departure_timer_ms = m->options.handover_ms;
	return true;
}

static void
on_deregister(struct registration_machine *m, const struct registration_event *event,
              struct registration_actions *actions)
{
	m->drain_ms = m->goal == GOAL_REGISTER ? event->drain_ms : 0;
	m->delete_timeout_ms = event->timeout_ms;
	if (m->goal == GOAL_DRAIN || event->kind != ON_DEREGISTER || m->leaves_record)
		begin_deletion(m, actions);
	else if (m->goal == GOAL_REGISTER && !begin_handover(m, actions))
		begin_drain(m, actions);
}

static void
end_offer(struct registration_machine *m)
{
	m->record.is_dirty |= m->record.is_offered;
	m->record.is_offered = false;
}

/* Let a standby take the record while that is usable, before the program's own drain is written. */
static void
review_offer(struct registration_machine *m, struct registration_actions *actions)
{
	if (m->state != REGISTRATION_OWNING || m->goal > GOAL_HAND_OVER || !drains_itself(m)) {
		end_offer(m);
		m->has_offered = false;
	} else if (!m->has_offered && m->goal == GOAL_REGISTER && m->peers == PEERS_STANDING_BY &&
	           m->record.written_health <= SYNOD_WARNING) {
		m->has_offered = m->record.is_offered = true;
		actions->departure_timer_ms = m->options.handover_ms;
	}
}

static void
on_departure_timer(struct registration_machine *m, struct registration_actions *actions)
{
	if (m->goal == GOAL_REGISTER)
		end_offer(m);
	else if (m->goal == GOAL_HAND_OVER)
		begin_drain(m, actions);
	else if (m->goal == GOAL_DRAIN)
		begin_deletion(m, actions);
	else if (m->delete_timeout_ms != 0)
		m->delete_error = SYNOD_UNKNOWN;
}

static void
abandon(struct registration_machine *m)
{
	m->goal = GOAL_ABANDON;
	decide(m, SYNOD_CLOSED);
	enter_ended(m);
}

/* ---- responses ---- */

static void
on_attempt_failed(struct registration_machine *m, int error, struct registration_actions *actions)
{
	if (is_permanent(error) && !m->record.lacks_address) { /* a route may still appear */
		end_with(m, SYNOD_SERVICE_REFUSED, error);
	} else if (m->options.is_blocking && m->register_error == REGISTRATION_UNDECIDED) {
		decide(m, error);
		begin_deletion(m, actions);
	} else {
		set_pending(m, error);
		plan_attempt(m);
		back_off(m, actions);
	}
}

/* The response to FIND_ADDRESS or CREATE_SERVICE. */
static void
on_prepared(struct registration_machine *m, const struct synod_result *result,
            struct registration_actions *actions)
{
	int error = result->error;

	if (error == SYNOD_OK && m->record.lacks_address) {
		error = own_record_set_address(&m->record, result->node.path);
		actions->open_watch = error == SYNOD_OK;
	}
	if (error == SYNOD_OK || error == SYNOD_EXISTS)
		plan_attempt(m);
	else
		on_attempt_failed(m, error, actions);
}

/* Has the ensemble added to the first write, perhaps an operator's drain, before the watch showed
 * it? */
static bool
may_have_inherited(const struct registration_machine *m, const struct synod_stat *written)
{
	return m->ownership != OWNED_CERTAINLY && m->watch.refusal != SYNOD_DENIED &&
	       written->version > 0 && written->data_size > m->record.written_size;
}

/* The response to CLAIM, CREATE or TAKE. */
static void
on_acquired(struct registration_machine *m, const struct synod_result *result, uint64_t session,
            struct registration_actions *actions)
{
	int error = result->error;

	if (error == SYNOD_OK && may_have_inherited(m, &result->node.stat)) {
		m->ownership = OWNED_CERTAINLY;
		note_session(m, result->node.stat.owner);
		note_written(m, result->revision);
		plan(m, RECORD_READ);
	} else if (error == SYNOD_OK) {
		enter_owning(m, result);
		if (result->node.stat.owner != session)
			enter_acquiring(m, SYNOD_SESSION_ENDED);
		if (m->loss.revision > result->revision)
			on_loss(m, m->loss.status, m->loss.revision);
	} else if (is_conflict(error)) {
		plan(m, RECORD_READ);
	} else if (m->next.creates_service && result->revision != 0 && !is_transient(error)) {
		/* A plain write needs no permission on the service, and its error has a message. */
		m->refused |= 1U << RECORD_CLAIM;
	} else if (error == SYNOD_NO_PARENT) {
		plan(m, RECORD_CREATE_SERVICE);
	} else {
		reasons_on_error(&m->record.reasons, error);
		on_attempt_failed(m, error, actions);
	}
	if (!may_have_executed(error)) /* otherwise the next READ decides */
		m->loss.revision = 0;
}

static void
on_peer_found(struct registration_machine *m, const struct synod_node *node,
              struct registration_actions *actions)
{
	int last_error = m->state == REGISTRATION_STANDBY ? m->current.error : SYNOD_OK;

	if (m->written_revision > node->stat.modified) /* the ensemble was restored */
		m->written_revision = node->stat.modified;
	enter_standby(m);
	plan(m, RECORD_NO_REQUEST);
	if (standby_should_take(&m->standby, &m->record, m->ownership == OWNED_CERTAINLY)) {
		if (last_error != SYNOD_OK) /* a retry changes no status */
			set_pending(m, last_error);
		if (standby_defer(&m->standby, &m->record)) {
			plan(m, RECORD_READ);
			back_off(m, actions);
		} else {
			plan_if_unchanged(m, RECORD_TAKE, &node->stat);
		}
	} else if (standby_should_announce(&m->standby)) {
		m->standby.announced_revision = node->stat.modified;
		plan_if_unchanged(m, RECORD_ANNOUNCE, &node->stat);
		if (sharing_announce((struct slice){node->data, node->size}, &m->next.text) !=
		    SYNOD_OK)
			plan(m, RECORD_NO_REQUEST);
	} else {
		m->failures = 0;
	}
}

static void
on_record_found(struct registration_machine *m, const struct synod_node *node,
                struct registration_actions *actions)
{
	const struct synod_stat *stat = &node->stat;

	m->known_revision = stat->modified;
	if (stat->owner != 0 ? registration_has_session(m, stat->owner) : !is_replaced(m, stat)) {
		note_peers(m, PEERS_NONE);
		read_own(m, node);
		plan_if_unchanged(m, RECORD_TAKE, stat);
	} else if (stat->kind == SYNOD_EPHEMERAL && read_peer(m, node) &&
	           (has_joined(m) ||
	            (m->options.is_shared && standby_should_join(&m->standby, &m->record)))) {
		on_peer_found(m, node, actions);
	} else if (!has_joined(m)) {
		plan_if_unchanged(m, RECORD_TAKE, stat);
	} else {
		end_with(m, SYNOD_SERVICE_TAKEN_OVER, SYNOD_OK);
	}
}

static void
on_read(struct registration_machine *m, const struct synod_result *result,
        struct registration_actions *actions)
{
	if (result->error == SYNOD_OK) {
		m->has_unconfirmed_write &= registration_has_session(m, result->node.stat.owner);
		m->loss.revision = 0;
		if (m->watch.revision <= result->revision) /* otherwise it is stale: read again */
			on_record_found(m, &result->node, actions);
	} else if (result->error == SYNOD_NOT_FOUND) {
		m->has_unconfirmed_write = false;
		m->known_revision = 0; /* the ensemble may have been restored */
		plan(m, RECORD_CREATE);
		if (m->ownership == OWNED_CERTAINLY && m->loss.revision != 0 &&
		    m->loss.revision <= result->revision)
			on_loss(m, m->loss.status, m->loss.revision);
		m->loss.revision = 0;
	} else if (result->error == SYNOD_DENIED && is_first_attempt(m)) {
		m->refused |= 1U << RECORD_READ;
		plan_attempt(m);
	} else if (result->error == SYNOD_DENIED && m->written_revision != 0 &&
	           m->register_error == REGISTRATION_UNDECIDED) { /* see may_have_inherited() */
		plan(m, RECORD_CLAIM);
	} else {
		on_attempt_failed(m, result->error, actions);
	}
}

static void
on_updated(struct registration_machine *m, const struct synod_result *result,
           struct registration_actions *actions)
{
	int error = result->error;

	if (error == SYNOD_OK) {
		note_written(m, result->revision);
	} else if (error == SYNOD_CONFLICT && m->next.modified != 0 &&
	           m->known_revision > m->next.modified) {
		m->record.is_dirty = true; /* the watch has delivered the write that came first */
	} else if (is_conflict(error)) {
		enter_acquiring(m, error);
	} else if (is_permanent(error)) {
		end_with(m, SYNOD_SERVICE_REFUSED, error);
	} else {
		m->record.is_dirty = true;
		/* A record that lacks space is first tried without its reasons. */
		if (!reasons_on_error(&m->record.reasons, error) && !is_transient(error))
			m->current.error = error;
		back_off(m, actions);
	}
}

static void
on_announced(struct registration_machine *m, int error, struct registration_actions *actions)
{
	if (!is_transient(error)) {
		plan(m, RECORD_NO_REQUEST); /* the watch shows the outcome */
		return;
	}
	m->standby.announced_revision = 0;
	plan(m, RECORD_READ);
	back_off(m, actions);
}

/*
 * The response to MARK or DELETE.  The record must not stay while the session lives, so both are
 * retried.  A mark that lacks space is tried without the other members of "sharing", so that the
 * record does not grow, and then with draining, which quotas and a nearly full disk admit.
 */
static void
on_deletion_response(struct registration_machine *m, const struct registration_event *event,
                     struct registration_actions *actions)
{
	int error = event->result->error;
	bool is_mark = m->next.kind == RECORD_MARK;
	bool lacks_space = error == SYNOD_QUOTA || error == SYNOD_NO_SPACE;

	if ((error == SYNOD_OK && !is_mark) || is_conflict(error) || error == SYNOD_SESSION_ENDED ||
	    error == SYNOD_CLOSED || (m->leaves_record && !is_transient(error))) {
		enter_ended(m);
	} else if (!is_mark || is_transient(error)) {
		if (event->kind != ON_NOT_SENT && m->goal != GOAL_REGISTER)
			m->delete_error = SYNOD_UNKNOWN;
		back_off(m, actions);
	} else if (lacks_space && !was_refused(m, RECORD_MARK)) {
		m->refused |= 1U << RECORD_MARK;
	} else if (lacks_space && !m->record.is_draining) {
		m->record.is_draining = true;
	} else {
		plan(m, RECORD_DELETE);
	}
}

static void
on_response(struct registration_machine *m, const struct registration_event *event,
            struct registration_actions *actions)
{
	const struct synod_result *result = event->result;
	enum record_request kind = m->in_flight;

	m->in_flight = RECORD_NO_REQUEST;
	if (acquires(kind) && (result->error == SYNOD_OK || may_have_executed(result->error))) {
		m->has_unconfirmed_write = true;
		if (m->ownership == OWNED_NEVER)
			m->ownership = OWNED_PERHAPS;
		if (m->state >= REGISTRATION_DELETING && m->goal != GOAL_ABANDON)
			enter_deleting(m);
	}
	if (kind != m->next.kind) /* another event has changed the plan */
		return;
	if (m->state != REGISTRATION_DELETING)
		note_message(m, result->error != SYNOD_OK ? result->message : NULL);
	switch (kind) {
	case RECORD_FIND_ADDRESS:
	case RECORD_CREATE_SERVICE: on_prepared(m, result, actions); break;
	case RECORD_READ: on_read(m, result, actions); break;
	case RECORD_UPDATE: on_updated(m, result, actions); break;
	case RECORD_ANNOUNCE: on_announced(m, result->error, actions); break;
	case RECORD_MARK:
	case RECORD_DELETE: on_deletion_response(m, event, actions); break;
	default: on_acquired(m, result, event->session, actions);
	}
}

/* ---- the watch and the session ---- */

/* A peer whose record has expired or gone before this process owned it will not stand by. */
static void
discount_earlier_peer(struct registration_machine *m)
{
	if (m->peers == PEERS_SEEN && m->ownership != OWNED_CERTAINLY)
		m->peers = PEERS_NONE;
}

static void
on_record_written(struct registration_machine *m, const struct synod_node *node)
{
	const struct synod_stat *stat = &node->stat;

	if (stat->owner == 0) { /* a suspect */
		m->standby.peer.owner = 0;
		note_peers(m, PEERS_NONE);
		discount_earlier_peer(m);
	} else if (registration_has_session(m, stat->owner)) {
		standby_forget(&m->standby);
	} else {
		bool is_peer = read_peer(m, node);

		if (is_peer && m->state == REGISTRATION_STANDBY)
			enter_standby(m); /* a drain counts even while a write is in flight */
		on_loss(m, is_peer ? SYNOD_SERVICE_STANDBY : SYNOD_SERVICE_TAKEN_OVER,
		        stat->modified);
		return;
	}
	if (m->ownership == OWNED_BY_PREDECESSOR) {
		on_loss(m, SYNOD_SERVICE_PENDING, stat->modified);
		return;
	}
	if (stat->owner != 0) {
		m->ownership = OWNED_CERTAINLY;
		m->loss.revision = 0;
	}
	read_own(m, node);
}

static void
on_record_deleted(struct registration_machine *m, const struct synod_change *change,
                  uint64_t session)
{
	bool is_own_removal = change->cause == SYNOD_CAUSE_REQUEST && change->owner != 0 &&
	                      change->owner == session && m->ownership == OWNED_CERTAINLY;

	if (has_joined(m) && standby_is_removal(&m->standby, change))
		end_with(m, SYNOD_SERVICE_REMOVED, SYNOD_OK);
	else
		on_loss(m, is_own_removal ? SYNOD_SERVICE_REMOVED : SYNOD_SERVICE_PENDING,
		        change->revision);
	standby_forget(&m->standby);
	discount_earlier_peer(m);
}

static bool
is_relevant(const struct registration_machine *m, uint64_t revision)
{
	return revision >= m->written_revision && m->state < REGISTRATION_DELETING;
}

static void
on_change(struct registration_machine *m, const struct synod_change *change, uint64_t session)
{
	const struct synod_node node = {
		.data = change->data,
		.size = change->size,
		.stat = {.owner = change->owner, .modified = change->revision},
	};

	if (change->kind == SYNOD_DELETED)
		on_record_deleted(m, change, session);
	else if (change->cause == SYNOD_CAUSE_SUPERSEDED && change->owner == 0)
		on_loss(m, SYNOD_SERVICE_TAKEN_OVER, change->revision);
	else
		on_record_written(m, &node);
}

static void
on_watch_state(struct registration_machine *m, const struct synod_event *event)
{
	const struct synod_node *node = event->nodes;

	if (event->node_count == 0) {
		if (event->more || event->revision == m->watch.node_revision)
			return;
		standby_forget(&m->standby);
		on_loss(m, SYNOD_SERVICE_PENDING, event->revision);
		return;
	}
	m->watch.node_revision = event->revision;
	if (is_replaced(m, &node->stat)) {
		on_loss(m, SYNOD_SERVICE_TAKEN_OVER, node->stat.modified);
		return;
	}
	on_record_written(m, node);
	if (node->stat.owner == 0) /* the session that expired may be that of an unseen successor */
		on_loss(m, SYNOD_SERVICE_PENDING, node->stat.modified);
}

/* Without its watch an owner sees no drain or removal, so a refusal is reported.  An owner that
 * never had the permission has chosen to do without, but a standby would never take over. */
static int
watch_problem(const struct registration_machine *m)
{
	if (m->watch.refusal == SYNOD_DENIED && !m->watch.has_worked &&
	    m->state != REGISTRATION_STANDBY)
		return SYNOD_OK;
	return m->watch.refusal;
}

static void
retry_watch(struct registration_machine *m, struct registration_actions *actions)
{
	m->watch.has_ended = true;
	actions->retry_timer_ms = WATCH_RETRY_MS;
}

static void
on_watch(struct registration_machine *m, const struct synod_event *event, uint64_t session,
         struct registration_actions *actions)
{
	if (event->kind == SYNOD_EVENT_END) {
		retry_watch(m, actions);
		if (event->error != SYNOD_DENIED && event->error != SYNOD_LIMIT &&
		    event->error != SYNOD_WRONG_LOGIN && event->error != SYNOD_UNTRUSTED)
			return; /* other causes do not last */
		m->watch.refusal = event->error;
		if (m->current.error == SYNOD_OK && watch_problem(m) != SYNOD_OK)
			note_message(m, event->message);
		return;
	}
	m->watch.has_worked = true;
	m->watch.refusal = SYNOD_OK;
	m->watch.revision = event->revision;
	if (event->kind == SYNOD_EVENT_STATE && is_relevant(m, event->revision))
		on_watch_state(m, event);
	for (size_t i = 0; i < event->change_count; i++) {
		if (is_relevant(m, event->changes[i].revision))
			on_change(m, &event->changes[i], session);
	}
}

static void
on_session(struct registration_machine *m, const struct registration_event *event)
{
	bool is_suspended = event->session_state == SYNOD_SUSPENDED;

	m->is_session_overdue = is_suspended && event->session != 0 && event->remaining_ms == 0;
	if (!is_suspended)
		m->is_backing_off = false;
	if (m->state == REGISTRATION_OWNING && event->session != m->next.owner) {
		enter_acquiring(m, SYNOD_SESSION_ENDED);
	} else if (is_idle_standby(m) && event->session_state == SYNOD_EXPIRED) {
		set_pending(m, SYNOD_SESSION_ENDED);
		plan(m, RECORD_READ);
	}
}

/* ---- a step ---- */

static void
handle(struct registration_machine *m, const struct registration_event *event,
       struct registration_actions *actions)
{
	switch (event->kind) {
	case ON_INHERIT:
		m->ownership = OWNED_BY_PREDECESSOR;
		m->in_flight = RECORD_INHERITED;
		break;
	case ON_PREDECESSOR_FINISHED: m->in_flight = RECORD_NO_REQUEST; break;
	case ON_START:
		if (m->state == REGISTRATION_NEW)
			enter_acquiring(m, SYNOD_OK);
		break;
	case ON_CONTINUE: break;
	case ON_RESPONSE:
	case ON_NOT_SENT: on_response(m, event, actions); break;
	case ON_WATCH: on_watch(m, event->watch, event->session, actions); break;
	case ON_WATCH_FAILED: retry_watch(m, actions); break;
	case ON_SESSION: on_session(m, event); break;
	case ON_RETRY_TIMER:
		actions->open_watch |= m->watch.has_ended;
		m->is_backing_off = m->watch.has_ended = false;
		break;
	case ON_DEREGISTER:
	case ON_DELETE: on_deregister(m, event, actions); break;
	case ON_DEPARTURE_TIMER: on_departure_timer(m, actions); break;
	case ON_SUPERSEDE: abandon(m); break;
	case ON_CLOSING: begin_handover(m, actions); break;
	case ON_CLOSED:
		abandon(m);
		m->in_flight = RECORD_NO_REQUEST; /* its effect ends with the session */
		break;
	}
}

enum synod_service_status
registration_status(const struct registration_machine *machine, bool is_overdue)
{
	enum synod_service_status status = machine->current.status;
	bool needs_session = status == SYNOD_SERVICE_REGISTERED || status == SYNOD_SERVICE_STANDBY;

	return needs_session && (is_overdue || machine->is_session_overdue) ? SYNOD_SERVICE_PENDING
	                                                                    : status;
}

/* Return true if the status differs from the last report. */
static bool
update_report(struct registration_machine *m)
{
	struct registration_status report = {registration_status(m, false), m->current.error};

	if (report.error == SYNOD_OK && (m->state == REGISTRATION_OWNING || is_idle_standby(m)))
		report.error = watch_problem(m);
	if (report.error == SYNOD_OK && report.status != m->current.status)
		report.error = SYNOD_TIMEOUT;
	if (report.status == m->reported.status && report.error == m->reported.error)
		return false;
	m->reported = report;
	return true;
}

/* Make the transitions that follow from the state, whichever event led to it. */
static void
advance(struct registration_machine *m, uint64_t session, struct registration_actions *actions)
{
	bool can_acquire = acquires(m->in_flight);

	/* A drain outlasts the loss of the session, but not a new owner. */
	if (!may_own(m) && (m->goal == GOAL_HAND_OVER ||
	                    (m->goal == GOAL_DRAIN && m->state != REGISTRATION_ACQUIRING)))
		begin_deletion(m, actions);
	review_offer(m, actions);
	if (is_idle_standby(m) &&
	    standby_has_work(&m->standby, &m->record, m->ownership == OWNED_CERTAINLY))
		plan(m, RECORD_READ);
	if (m->state == REGISTRATION_DELETING && !can_acquire &&
	    (m->ownership == OWNED_NEVER || (session == 0 && m->in_flight == RECORD_NO_REQUEST)))
		enter_ended(m); /* there is nothing to delete */
	if (m->state == REGISTRATION_ENDED && m->goal != GOAL_REGISTER && !can_acquire) {
		m->state = REGISTRATION_FINISHED;
		actions->finish = true;
	}
}

static struct sharing
own_sharing(const struct registration_machine *m)
{
	bool is_leaving = m->goal != GOAL_REGISTER || m->state == REGISTRATION_DELETING;
	bool is_own_drain = may_be_watched(m) && drains_itself(m) && !m->record.is_offered;

	/* With "expected", a standby that was too slow for the offer takes a draining record. */
	return (struct sharing){
		.is_expected =
			(m->options.is_shared || is_own_drain) && !was_refused(m, RECORD_MARK),
		.has_standby = m->peers == PEERS_STANDING_BY && !was_refused(m, RECORD_MARK),
		.is_leaving = may_be_watched(m) && (is_leaving || m->record.is_offered),
		.is_own_drain = is_own_drain,
		.has_failed = m->has_failed && m->state == REGISTRATION_DELETING &&
	                      !m->leaves_record && !was_refused(m, RECORD_MARK),
	};
}

static void
send_next(struct registration_machine *m, const struct registration_event *event,
          struct registration_actions *actions)
{
	struct registration_request *next = &m->next;
	enum record_request kind = next->kind;

	if (kind == RECORD_NO_REQUEST || m->in_flight != RECORD_NO_REQUEST || m->is_backing_off ||
	    (kind == RECORD_UPDATE && !m->record.is_dirty))
		return;
	if (kind == RECORD_CLAIM || kind == RECORD_CREATE)
		next->creates_service = !was_refused(m, RECORD_CLAIM);
	else if (kind == RECORD_READ && !is_first_attempt(m))
		next->timeout_ms = READ_TIMEOUT_MS;
	else if (kind ==
	         RECORD_UPDATE) /* without a watch, any other write would look like a loss */
		next->modified = m->watch.refusal == SYNOD_DENIED ? 0 : m->known_revision;
	else if (m->state == REGISTRATION_DELETING)
		next->owner = event->session;
	if (acquires(kind) || kind == RECORD_UPDATE || kind == RECORD_MARK)
		own_record_write(&m->record, own_sharing(m), event->now_ms, &next->text);
	actions->request = *next;
	next->text = (struct buffer){0};
	m->in_flight = kind;
	m->watch.revision = 0;
}

bool
registration_step(struct registration_machine *machine, const struct registration_event *event,
                  struct registration_actions *actions)
{
	if (machine->state == REGISTRATION_FINISHED)
		return false;
	note_session(machine, event->session);
	handle(machine, event, actions);
	/* The program's reaction to the report may change the next request. */
	if (event->kind < ON_INHERIT && machine->goal == GOAL_REGISTER && update_report(machine))
		return true;
	advance(machine, event->session, actions);
	send_next(machine, event, actions);
	return false;
}

void
registration_machine_init(struct registration_machine *machine,
                          const struct synod_service_options *options,
                          const struct own_record *record)
{
	*machine = (struct registration_machine){.record = *record,
	                                         .register_error = REGISTRATION_UNDECIDED};
	machine->options.reads_first = machine->options.is_shared = options->shared != 0;
	machine->options.is_blocking = options->on_status == NULL;
	machine->options.handover_ms =
		options->handover_ms != 0 ? (unsigned)options->handover_ms : HANDOVER_DEFAULT_MS;
}

void
registration_machine_fini(struct registration_machine *machine)
{
	own_record_fini(&machine->record);
	standby_forget(&machine->standby);
	buffer_fini(&machine->next.text);
}
