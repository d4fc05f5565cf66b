/* Groups the suspects of a service by the time at which they fell silent. */
#include "server/namespace/discovery/mass_expiry.h"

#include "server/namespace/discovery/brake.h"
#include "server/namespace/discovery/outage.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/protocol/path.h"

bool
suspect_is_judged(const struct node_stat *stat)
{
	return stat->kind == NODE_SUSPECT && stat->suspect_ms >= BRAKE_MS;
}

bool
suspect_is_kept(const struct namespace *namespace, const struct node_stat *stat)
{
	return stat->kind == NODE_SUSPECT && stat->suspect_ms == BRAKE_MS &&
	       stat->expires_ms > namespace->uptime_ms;
}

/* SUSPECT is not judged yet, so it fell silent two grace periods before it is due. */
static bool
covers(const struct mass_expiry *event, const struct node_stat *suspect)
{
	return event->until_ms != 0 &&
	       suspect->expires_ms + BRAKE_MS <= event->until_ms + 2 * suspect->suspect_ms;
}

/* The owner's timeout, once more after a failover, and the grace period.  The timeout is unknown if
 * it exceeds the longest grace period. */
static uint64_t
window_ms(const struct node_stat *suspect)
{
	return suspect->suspect_ms < SUSPECT_MAX_MS ? 3 * suspect->suspect_ms : BRAKE_MS;
}

static void
record_loss(struct namespace *namespace, struct node *service)
{
	if (service->stat.children < BRAKE_MIN)
		return;
	node_begin_change(namespace, service);
	service->stat.brake_mark &= BRAKE_MARK_EXPLICIT;
	service->stat.brake_mark |= (namespace->uptime_ms << 1) & INT64_MAX;
	node_end_change(namespace, service);
}

void
suspect_keep_until(struct namespace *namespace, struct node *suspect, uint64_t until_ms)
{
	node_begin_change(namespace, suspect);
	suspect->stat.suspect_ms = BRAKE_MS;
	suspect->stat.expires_ms = until_ms;
	node_set_due(namespace, suspect);
	node_end_change(namespace, suspect);
	outage_note_suspect(namespace, suspect);
}

/* ---- the rows ---- */

struct scan {
	struct namespace *namespace;
	struct slice service;
	struct mass_expiry *event;
	const struct node_stat *sought; /* counting ends once it is covered; may be NULL */
	uint64_t kept, earlier, recent; /* numbers of suspects */
	uint64_t first_expired;         /* the lowest revision of a kept suspect */
	uint64_t last_created;          /* the highest of a recent one */
	struct buffer names;            /* packed */
};

/* Return false to end the scan. */
typedef bool suspect_visitor(struct scan *scan, struct slice name, const struct node_stat *suspect);

static int
each_suspect(struct scan *scan, suspect_visitor *visit)
{
	struct namespace *namespace = scan->namespace;
	sqlite3_stmt *statement = statement_of(namespace, STATEMENT_SUSPECT_ROWS);
	bool has_row;
	int error = nodes_write_back(namespace);

	if (error != SYNOD_OK)
		return error;
	bind_text(statement, 1, scan->service);
	bind_u64(statement, 2, cuts_horizon(namespace, scan->service));
	while ((error = statement_step(namespace, STATEMENT_SUSPECT_ROWS, &has_row)) == SYNOD_OK &&
	       has_row) {
		const struct node_stat suspect = {
			.kind = NODE_SUSPECT,
			.suspect_ms = column_u64(statement, 1),
			.expires_ms = column_u64(statement, 2),
			.created = column_u64(statement, 3),
			.modified = column_u64(statement, 4),
		};

		if (!visit(scan, column_text(statement, 0), &suspect))
			break;
	}
	statement_reset(namespace, STATEMENT_SUSPECT_ROWS);
	return error;
}

static bool
count_suspect(struct scan *scan, struct slice name, const struct node_stat *suspect)
{
	(void)name;
	if (!suspect_is_judged(suspect) && !covers(scan->event, suspect)) {
		scan->recent++;
		if (suspect->created > scan->last_created)
			scan->last_created = suspect->created;
		return true;
	}
	scan->earlier++;
	if (!suspect_is_kept(scan->namespace, suspect))
		return true;
	if (suspect->expires_ms > scan->event->until_ms)
		scan->event->until_ms = suspect->expires_ms;
	if (scan->kept++ == 0 || suspect->modified < scan->first_expired)
		scan->first_expired = suspect->modified;
	return scan->sought == NULL || !covers(scan->event, scan->sought);
}

/* Find out what EVENT needs for a decision on SUSPECT.  Without an explicit brake a service has one
 * mass expiry, so its later slices read only as far as the first kept suspect. */
static int
examine(struct namespace *namespace, const struct node *service, const struct node_stat *suspect,
        struct mass_expiry *event)
{
	const struct node_stat *stat = &service->stat;
	bool is_explicit =
		brake_is_explicit(stat->brake_percent, stat->brake_mark & BRAKE_MARK_EXPLICIT);
	const struct scan empty = {.namespace = namespace,
	                           .service = node_path(service),
	                           .event = event,
	                           .sought = is_explicit ? NULL : suspect};
	struct scan scan = empty;
	int error = each_suspect(&scan, count_suspect);

	if (covers(event, suspect))
		return error;
	event->is_counted = true;
	/* The mass expiry may cover suspects that were counted before it was found. */
	if (error == SYNOD_OK && scan.kept > 0 && scan.recent > 0) {
		scan = empty;
		error = each_suspect(&scan, count_suspect);
	}
	event->verdict = silence_judge((struct silence){
		.silent = scan.recent,
		.others = stat->children - scan.earlier - scan.recent,
		.percent = stat->brake_percent,
		.has_kept = scan.kept > 0,
		.loss_ms = stat->brake_mark >> 1,
		.now_ms = namespace->uptime_ms,
		.window_ms = window_ms(suspect),
	});
	event->ends_previous =
		scan.kept > 0 && (!is_explicit || scan.last_created > scan.first_expired);
	return error;
}

/* ---- decisions ---- */

static bool
gather_kept(struct scan *scan, struct slice name, const struct node_stat *suspect)
{
	if (suspect_is_kept(scan->namespace, suspect) && ++scan->kept <= COLLECT_SLICE)
		pack_string(&scan->names, name);
	return scan->kept <= COLLECT_SLICE;
}

/* Make a slice of the kept suspects due, for the next COLLECT to delete. */
static int
end_previous(struct namespace *namespace, struct slice service, struct mass_expiry *event)
{
	struct scan scan = {.namespace = namespace, .service = service};
	struct buffer path = BUFFER_EMPTY;
	struct cursor names;
	int error = each_suspect(&scan, gather_kept);

	CHECK(!scan.names.failed);
	cursor_init(&names, buffer_slice(&scan.names));
	while (error == SYNOD_OK && scan.kept > 0) {
		struct node *suspect;

		buffer_clear(&path);
		path_join(&path, service, cursor_string(&names));
		CHECK(!path.failed);
		error = node_find(namespace, buffer_slice(&path), &suspect);
		if (error == SYNOD_OK)
			suspect_keep_until(namespace, suspect, namespace->uptime_ms);
		scan.kept--;
		if (names.at == names.end || meter_slice_is_full(namespace))
			break;
	}
	event->is_postponed = scan.kept > 0;
	buffer_fini(&scan.names);
	buffer_fini(&path);
	return error;
}

int
mass_expiry_judge(struct namespace *namespace, struct mass_expiry *event, struct node *service,
                  struct node *suspect, bool *stays)
{
	const struct node_stat *stat = &suspect->stat;
	bool is_covered;
	int error = SYNOD_OK;

	*stays = false;
	if (suspect_is_judged(stat) || service->stat.kind != NODE_SERVICE ||
	    service->stat.brake_percent == 100 ||
	    due_after(stat->expires_ms - stat->suspect_ms, BRAKE_MS) <= namespace->uptime_ms)
		return SYNOD_OK;
	if (!event->is_counted && !covers(event, stat))
		error = examine(namespace, service, stat, event);
	if (error != SYNOD_OK)
		return error;
	is_covered = covers(event, stat) || event->verdict == SILENCE_JOINS_EVENT;
	*stays = is_covered || event->verdict == SILENCE_BEGINS_EVENT;
	if (!*stays)
		record_loss(namespace, service);
	if (!*stays || event->is_postponed)
		return SYNOD_OK;
	if (!is_covered && event->ends_previous)
		error = end_previous(namespace, node_path(service), event);
	if (error != SYNOD_OK || event->is_postponed)
		return error;
	if (!is_covered)
		event->until_ms = due_after(namespace->uptime_ms, BRAKE_MS);
	suspect_keep_until(namespace, suspect, event->until_ms);
	return SYNOD_OK;
}
