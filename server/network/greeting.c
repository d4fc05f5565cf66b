/* Greetings: who is at the other end, and whether it belongs there. */
#include "server/network/greeting.h"

#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "shared/base/error.h"

const struct member_identity *
greeting_member(const struct identity *identity, member_id id)
{
	for (unsigned i = 0; i < identity->member_count; i++)
		if (identity->members[i].id == id)
			return &identity->members[i];
	return NULL;
}

/* Absent until it is agreed. */
static struct slice
clients_id(const struct identity *identity)
{
	if (!identity->has_ensemble_id)
		return (struct slice){NULL, 0};
	return (struct slice){identity->ensemble_id, CLUSTER_ID_SIZE};
}

static struct hello_pledge
pledge_of(const struct durable_state *state)
{
	return (struct hello_pledge){
		.is_known = true,
		.promised = {state->promised.epoch, state->promised.round, state->promised.member},
		.accepted = {state->accepted.epoch, state->accepted.round, state->accepted.member},
		.length = state->length,
	};
}

void
greeting_append(struct buffer *out, enum hello_role role, const struct identity *identity,
                const struct durable_state *pledge, const char *software)
{
	const struct member_identity *self = greeting_member(identity, identity->self);
	struct hello hello = {
		.version_min = PROTOCOL_VERSION_MIN,
		.version_max = PROTOCOL_VERSION_MAX,
		.role = role == HELLO_COPIER ? HELLO_COPIER : HELLO_MEMBER,
		.member_id = identity->self,
		.epoch = identity->epoch,
		.cluster_id = {identity->cluster_id, CLUSTER_ID_SIZE},
		.disk_id = {identity->disk_id, DISK_ID_SIZE},
		.name = slice_of(self != NULL ? self->name : ""),
		.software = slice_of(software),
		.level = LEVEL_NEWEST,
	};
	size_t begin = frame_begin(out, FRAME_HELLO);

	if (role == HELLO_CLIENT)
		hello.cluster_id = clients_id(identity);
	if (pledge != NULL)
		hello.pledge = pledge_of(pledge);
	hello_encode(out, &hello);
	frame_end(out, begin);
}

static int
check_role(const struct hello *hello, enum hello_role role, char *why)
{
	if (hello->role == role || (role == HELLO_MEMBER && hello->role == HELLO_COPIER))
		return SYNOD_OK;
	if (role == HELLO_MEMBER)
		snprintf(
			why, GREETING_WHY_MAX,
			"this port is for members; clients connect to the port given by --clients");
	else
		snprintf(why, GREETING_WHY_MAX,
		         "this port is for clients; members connect to the address in --peers");
	return SYNOD_BAD_ARGUMENT;
}

/* Of a client that names a cluster, and of every member. */
static int
check_cluster(const struct hello *hello, const struct identity *identity, char *why)
{
	struct slice ours = {identity->cluster_id, CLUSTER_ID_SIZE};

	if (hello->role == HELLO_CLIENT)
		ours = clients_id(identity);
	if (hello->role == HELLO_CLIENT && (hello->cluster_id.bytes == NULL || ours.bytes == NULL))
		return SYNOD_OK;
	if (slice_equal(hello->cluster_id, ours))
		return SYNOD_OK;
	snprintf(why, GREETING_WHY_MAX,
	         "cluster id mismatch: the members have different --peers, were not restored from "
	         "the same backup, or an address leads to another ensemble");
	return SYNOD_WRONG_CLUSTER;
}

static int
check_member(const struct hello *hello, const struct identity *identity, char *why)
{
	if (hello->member_id == identity->self) {
		snprintf(why, GREETING_WHY_MAX,
		         "the peer claims this member's own id: two processes were started with "
		         "the same --name, or the address is this member's own");
		return SYNOD_WRONG_MEMBER;
	}
	return SYNOD_OK;
}

/* libsynod before 0.8.0 discards the release of a lock while its login is rejected.  With a new
 * token it would continue its session, and hold that lock for as long as it runs. */
static int
check_library(const struct hello *hello, char *why)
{
	static const char prefix[] = "libsynod 0.";
	const uint8_t *software = hello->software.bytes;
	size_t at = strlen(prefix);

	if (hello->software.size < at + 2 || memcmp(software, prefix, at) != 0 ||
	    software[at] < '1' || software[at] > '7' || software[at + 1] != '.')
		return SYNOD_OK;
	/* Those libraries cut off a longer message. */
	snprintf(why, GREETING_WHY_MAX, "libsynod 0.%c is too old: upgrade it to 0.9.0 or later",
	         software[at]);
	return SYNOD_WRONG_PROTOCOL;
}

int
greeting_check(const struct frame *frame, enum hello_role role, const struct identity *identity,
               struct hello *hello, char *why)
{
	int error = hello_decode(frame->body, hello);

	if (error != SYNOD_OK) {
		snprintf(why, GREETING_WHY_MAX, "malformed handshake");
		return error;
	}
	if (hello->version_min > PROTOCOL_VERSION_MAX ||
	    hello->version_max < PROTOCOL_VERSION_MIN) {
		snprintf(why, GREETING_WHY_MAX,
		         "no common protocol version: the peer supports %u to %u, this member "
		         "supports %u to %u",
		         hello->version_min, hello->version_max, PROTOCOL_VERSION_MIN,
		         PROTOCOL_VERSION_MAX);
		return SYNOD_WRONG_PROTOCOL;
	}
	error = check_role(hello, role, why);
	if (error == SYNOD_OK)
		error = check_cluster(hello, identity, why);
	if (error == SYNOD_OK && role == HELLO_MEMBER)
		error = check_member(hello, identity, why);
	if (error == SYNOD_OK && role == HELLO_CLIENT)
		error = check_library(hello, why);
	return error;
}

struct tls_claim
greeting_claim(const struct identity *identity, const struct member_identity *member,
               struct tls_member others[MEMBERS_MAX])
{
	struct tls_claim claim = {.member = {member->name, member->address}, .others = others};

	for (unsigned i = 0; i < identity->member_count; i++) {
		const struct member_identity *other = &identity->members[i];

		/* A member that has left keeps its name, but another one may have its host now. */
		if (other->address[0] != '\0')
			others[claim.other_count++] = (struct tls_member){
				other->name, other->part != PART_OUTSIDER ? other->address : ""};
	}
	return claim;
}

int
greeting_prove_member(const struct connection *connection, const struct identity *identity,
                      const struct member_identity *member, char *why)
{
	struct tls_member others[MEMBERS_MAX];
	const struct tls_claim claim = greeting_claim(identity, member, others);
	char reason[128];
	struct proof proof;

	if (connection_may_be(connection, member->name))
		return SYNOD_OK;
	if (tls_member_check_stream(connection->stream, &claim, reason, sizeof reason))
		return SYNOD_OK;
	connection_proof(connection, &proof);
	snprintf(why, GREETING_WHY_MAX,
	         "the peer's certificate is for '%.63s', but it identifies itself as member '%s'",
	         proof.name, member->name);
	if (reason[0] != '\0')
		snprintf(why + strlen(why), GREETING_WHY_MAX - strlen(why), ": %s", reason);
	return SYNOD_UNTRUSTED;
}

int
greeting_prove(const struct connection *connection, const struct identity *identity,
               const struct hello *hello, char *why)
{
	const struct member_identity *member = greeting_member(identity, hello->member_id);
	struct member_identity later = {0};

	/* One that came later than what is known here says itself who it is. */
	snprintf(later.name, sizeof later.name, "%.*s", (int)hello->name.size,
	         (const char *)hello->name.bytes);
	return greeting_prove_member(connection, identity, member != NULL ? member : &later, why);
}

int
greeting_read_number(const struct frame *frame, uint64_t *number)
{
	struct cursor cursor;
	uint32_t count;

	cursor_init(&cursor, frame->body);
	count = cursor_array(&cursor);
	*number = cursor_u64(&cursor);
	if (count > 1)
		cursor_skip(&cursor, count - 1);
	cursor_leave(&cursor);
	return count < 1 ? SYNOD_BAD_MESSAGE : cursor_finish(&cursor);
}

static void
write_pong(struct connection *connection, uint64_t number, const struct greeting_news *news,
           void (*write)(struct connection *connection, struct slice frames))
{
	struct buffer out = BUFFER_EMPTY;
	size_t begin = frame_begin(&out, FRAME_PONG);

	pack_array(&out, news != NULL ? 3 : 1);
	pack_u64(&out, number);
	if (news != NULL) {
		pack_u64(&out, news->away_ms);
		pack_u64(&out, news->members);
	}
	frame_end(&out, begin);
	if (!out.failed)
		write(connection, buffer_slice(&out));
	buffer_fini(&out);
}

int
greeting_answer_ping(struct connection *connection, const struct frame *frame,
                     const struct greeting_news *news)
{
	uint64_t number;

	if (greeting_read_number(frame, &number) != SYNOD_OK)
		return SYNOD_BAD_MESSAGE;
	write_pong(connection, number, news, connection_reply);
	return SYNOD_OK;
}

void
greeting_tell_news(struct connection *connection, const struct greeting_news *news)
{
	write_pong(connection, 0, news, connection_write);
	connection_flush(connection);
}

void
refusal_log(struct refusal_log *log, uint64_t now_ms, const char *what,
            struct connection *connection, int error, const char *why)
{
	unsigned cause = (unsigned)error < REFUSAL_CAUSES ? (unsigned)error : 0;
	char address[MEMBER_ADDRESS_MAX + 1];

	if (log->logged_ms[cause] != 0 && now_ms < log->logged_ms[cause] + 1000) {
		log->skipped[cause]++;
		return;
	}
	connection->stream->ops->peer_address(connection->stream, address, sizeof address);
	log_warning("%s: %s address=%s error=%s more=%u", what, why, address, error_name(error),
	            log->skipped[cause]);
	log->logged_ms[cause] = now_ms > 0 ? now_ms : 1;
	log->skipped[cause] = 0;
}
