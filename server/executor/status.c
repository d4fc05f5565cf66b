/* Encodes the answers to STATUS and MEMBERS from the member's and the namespace's halves, and the
 * namespace's half of SESSIONS. */
#include "server/executor/status.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "server/namespace/acl/view.h"
#include "server/namespace/session/owner_view.h"
#include "server/namespace/settings.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

_Static_assert(STATUS_STALLS_MAX == 2 * STALLS_KEPT,
               "the status must have room for all recorded stalls");

static void
tell_stalls(struct stalls *stalls, struct stall_list *list)
{
	struct stall rows[2 * STALLS_KEPT];
	uint64_t now_us;

	list->count = (uint32_t)stalls_list(stalls, rows, &now_us);
	for (uint32_t i = 0; i < list->count; i++)
		list->rows[i] = (struct stall_row){
			.cause = slice_of(stall_word(rows[i].cause)),
			.duration_us = rows[i].duration_us,
			.ago_ms = (now_us - rows[i].end_us) / 1000,
		};
}

static void
tell_round_trips(const struct status_half *half, struct figure_list *list)
{
	for (unsigned i = 0; i < half->member_count && list->count < STATUS_FIGURES_MAX; i++)
		if (half->members[i].round_trip_us > 0)
			list->rows[list->count++] = (struct figure_row){
				slice_of(half->members[i].name), half->members[i].round_trip_us};
}

/* The services with the most suspects, and the rest of them as one. */
struct selection {
	struct namespace *namespace;
	struct slice user;
	struct figure_list *list;
	uint64_t others;
};

/* More suspects first; else by path. */
static bool
goes_before(const struct figure_row *one, const struct figure_row *other)
{
	if (one->number != other->number)
		return one->number > other->number;
	return slice_compare(one->name, other->name) < 0;
}

static void
select_service(void *context, struct slice service, uint64_t count)
{
	struct selection *selection = context;
	struct figure_list *list = selection->list;
	struct figure_row row = {service, count};
	const struct requester requester = {.user = selection->user};
	uint32_t at;

	if (!namespace_permits(selection->namespace, selection->user, ACCESS_READ, service) ||
	    !namespace_acl_may_read(selection->namespace, &requester, path_parent(service),
	                            ACL_PRESENT)) {
		selection->others += count; /* its name is hidden, but alerts need the number */
		return;
	}
	if (list->count == STATUS_FIGURES_MAX - 1) {
		if (!goes_before(&row, &list->rows[list->count - 1])) {
			selection->others += count;
			return;
		}
		selection->others += list->rows[--list->count].number;
	}
	for (at = list->count++; at > 0 && goes_before(&row, &list->rows[at - 1]); at--)
		list->rows[at] = list->rows[at - 1];
	list->rows[at] = row;
}

static void
tell_suspects(struct namespace *namespace, struct slice user, struct figure_list *list)
{
	struct selection selection = {namespace, user, list, 0};

	namespace_each_suspected(namespace, select_service, &selection);
	(void)namespace_acl_fault(namespace); /* the names stay hidden */
	if (selection.others > 0)
		list->rows[list->count++] =
			(struct figure_row){slice_of(STATUS_OTHERS), selection.others};
}

void
status_encode(struct buffer *out, const struct status_half *half, struct namespace *namespace,
              struct slice user, uint64_t database_bytes, uint64_t watches)
{
	struct state_hash hash = namespace_hash(namespace);
	char hash_text[33], ballot_text[BALLOT_TEXT_SIZE], cluster_text[2 * CLUSTER_ID_SIZE + 1];
	struct member_status status = {
		.name = slice_of(half->name),
		.member_id = half->self,
		.role = half->role,
		.leader = slice_of(half->leader),
		.ballot = slice_of(ballot_format(half->view.ballot, ballot_text)),
		.epoch = half->epoch,
		.chosen = half->view.chosen,
		.applied = namespace_applied(namespace),
		.length = half->view.length,
		.revision = namespace_revision(namespace),
		.nodes = namespace_nodes(namespace),
		.sessions = namespace_sessions(namespace),
		.clients = half->clients,
		.pending = half->pending,
		.database_bytes = database_bytes,
		.journal_bytes = half->journal_bytes,
		.sync_p99_us = half->sync_p99_us,
		.uptime_ms = half->uptime_ms,
		.software = slice_of(half->software),
		.outside = slice_of(half->outside),
		.problem = slice_of(half->problem),
		.voters = half->voters,
		.tolerates = half->tolerates,
		.level = namespace_level(namespace),
		.certificate_ends = half->certificate_ends,
		.clock_ms = half->clock_ms,
		.access = namespace_is_closed(namespace) ? 2 : (half->is_replaying ? 0 : 1),
		.leader_changes = half->leader_changes,
		.watches = watches,
		.blocked_ms = half->blocked_ms,
		.zookeeper_port = half->zookeeper_port,
		.zookeeper_clients = half->zookeeper_clients,
		.zookeeper_host_rules = half->zookeeper_host_rules,
		.acl_nodes = namespace_acl_nodes(namespace),
		.site = slice_of(half->site),
		.leader_site = slice_of(settings_leader_site(namespace)),
		.write_window_bytes = half->write_window_bytes,
		.level_supported = LEVEL_NEWEST,
		.level_held = settings_is_level_held(namespace),
		.level_blockers = slice_of(half->level_blockers),
		.expiring_clients = slice_of(half->expiring_clients),
		.shared_settings =
			slice_of(half->shared_settings != NULL ? half->shared_settings : ""),
	};

	namespace_cache_use(namespace, &status.cache_lookups, &status.cache_hits);
	namespace_locks(namespace, &status.lock_holders, &status.lock_waiters);
	if (!half->is_replaying)
		tell_suspects(namespace, user, &status.suspects);
	tell_round_trips(half, &status.round_trip_us);
	snprintf(hash_text, sizeof hash_text, "%016llx%016llx", (unsigned long long)hash.high,
	         (unsigned long long)hash.low);
	sodium_bin2hex(cluster_text, sizeof cluster_text, half->cluster_id, CLUSTER_ID_SIZE);
	status.state_hash = slice_of(hash_text);
	status.cluster_id = slice_of(cluster_text);
	tell_stalls(half->stalls, &status.stalls);
	member_status_encode(out, &status);
}

/* The client address that was recorded for a member that has not been heard from since. */
struct recorded {
	uint64_t id;
	struct slice address;
	char text[MEMBER_ADDRESS_MAX + 1];
};

static void
find_recorded(void *context, const struct command *member)
{
	struct recorded *recorded = context;

	if (member->member != recorded->id || member->client_address.size > MEMBER_ADDRESS_MAX)
		return;
	memcpy(recorded->text, member->client_address.bytes, member->client_address.size);
	recorded->text[member->client_address.size] = '\0';
}

static const struct status_member *
find_half(const struct status_half *half, uint64_t id)
{
	for (unsigned i = 0; i < half->member_count; i++)
		if (half->members[i].id == id)
			return &half->members[i];
	return NULL;
}

/* Slots that are chosen and not yet durable at MEMBER, as far as a leader has heard. */
static uint64_t
lag_of(const struct status_half *half, const struct status_member *member)
{
	if (half->view.role != ROLE_LEADER || member->matched >= half->view.chosen)
		return 0;
	return half->view.chosen - member->matched;
}

static int
encode_member(struct buffer *out, const struct status_half *half, struct namespace *namespace,
              const struct configured *configured)
{
	static const struct status_member nobody;
	const struct status_member *member = find_half(half, configured->id);
	struct recorded recorded = {.id = configured->id};
	int error = SYNOD_OK;

	if (member == NULL)
		member = &nobody;
	if (!member->client_address[0] && !member->has_former_address && namespace != NULL)
		error = namespace_each_member(namespace, find_recorded, &recorded);
	pack_array(out, 11);
	pack_u64(out, configured->id);
	pack_string(out, slice_of(configured->name));
	pack_string(out, slice_of(configured->address));
	pack_string(out,
	            slice_of(member->client_address[0] ? member->client_address : recorded.text));
	pack_u64(out, member->role);
	pack_bool(out, member->is_reachable);
	pack_u64(out, member->matched);
	pack_u64(out, configured->standing);
	pack_u64(out, configured->aim);
	pack_u64(out, lag_of(half, member));
	pack_string(out, slice_of(member->site));
	return error;
}

/* Before the configuration is recorded: the founders, who all vote. */
static struct configured
founder_of(const struct status_member *member)
{
	struct configured founder = {
		.id = member->id, .standing = STANDING_VOTER, .aim = STANDING_VOTER};

	memcpy(founder.name, member->name, sizeof founder.name);
	memcpy(founder.address, member->peer_address, sizeof founder.address);
	return founder;
}

/* NAMESPACE may be NULL. */
static int
encode_members(struct buffer *out, const struct status_half *half,
               const struct configuration *configuration, struct namespace *namespace)
{
	bool is_recorded = configuration->version > 0;
	unsigned count = is_recorded ? configuration->count : half->member_count;
	int error = SYNOD_OK;

	pack_array(out, count);
	for (unsigned i = 0; i < count && error == SYNOD_OK; i++) {
		struct configured member =
			is_recorded ? configuration->members[i] : founder_of(&half->members[i]);

		error = encode_member(out, half, namespace, &member);
	}
	return error;
}

int
members_encode(struct buffer *out, const struct status_half *half, struct namespace *namespace)
{
	return encode_members(out, half, namespace_configuration(namespace), namespace);
}

void
members_encode_configured(struct buffer *out, const struct status_half *half,
                          const struct configuration *configuration)
{
	CHECK(encode_members(out, half, configuration, NULL) == SYNOD_OK);
}

struct page {
	struct namespace *namespace;
	struct slice user;
	bool is_of_all; /* or only of the user's own */
	uint64_t after;
	uint64_t limit;
	uint64_t count;
	bool more;
	struct buffer rows;
};

static void
add_session(void *context, uint64_t session, uint64_t generation, uint64_t timeout_ms)
{
	struct page *page = context;

	(void)generation;
	(void)timeout_ms;
	if (session <= page->after ||
	    (!page->is_of_all &&
	     !slice_equal(namespace_owner(page->namespace, session), page->user)))
		return;
	if (page->count == page->limit || page->rows.size > LIST_PAGE_SIZE_MAX) {
		page->more = true;
		return;
	}
	page->count++;
	namespace_show_owner(page->namespace, &page->rows, session, page->user, page->is_of_all);
}

void
sessions_encode(struct buffer *out, struct slice body, struct namespace *namespace,
                struct slice user)
{
	struct page page = {
		.namespace = namespace,
		.user = user,
		.is_of_all = namespace_permits(namespace, user, ACCESS_ADMIN, slice_of("/")),
	};
	struct operation sessions;

	CHECK(request_body_decode(OP_SESSIONS, body, &sessions, NULL) == SYNOD_OK);

	page.after = sessions.after_owner;
	page.limit = sessions.limit;
	if (page.limit == 0 || page.limit > SESSIONS_LIMIT_MAX)
		page.limit = SESSIONS_LIMIT_MAX;
	namespace_each_session(namespace, add_session, &page);
	pack_array(out, 2);
	pack_array(out, (uint32_t)page.count);
	buffer_append(out, page.rows.bytes, page.rows.size);
	pack_bool(out, page.more);
	buffer_fini(&page.rows);
}
