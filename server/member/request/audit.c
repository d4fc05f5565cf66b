/* What is noted of a request when it comes, and written when its end is known. */
#include "server/member/request/audit.h"

#include <string.h>

#include "server/member/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/transport_local.h"
#include "shared/protocol/ensemble_settings.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/kv_message.h"
#include "shared/protocol/path.h"
#include "shared/protocol/upgrade_hold.h"

/* Of names that nobody has checked. */
#define TEXT_MAX 256

/* In pending->log.audit each line begins with one of these, and ends with a line feed. */
#define IN_THEN 't' /* done only if this branch of the transaction was */
#define IN_ELSE 'e'
#define ALWAYS  ' '

/* Whoever writes there changes what others may do. */
static const char *const places[] = {ACCESS_PATH, "/synod/quotas", REVOCATIONS_PATH, SETTINGS_PATH,
                                     UPGRADE_HOLD_LEVEL_0_PATH};

static void
append_text(struct json_writer *out, const char *key, struct slice text)
{
	if (text.size > TEXT_MAX)
		text.size = TEXT_MAX;
	json_string_slice(out, key, text);
}

static void
append_action(struct json_writer *out, const char *name)
{
	char word[32];
	size_t size = 0;

	for (; name[size] != '\0' && size + 1 < sizeof word; size++)
		word[size] = name[size] >= 'A' && name[size] <= 'Z' ? (char)(name[size] | 0x20)
		                                                    : name[size];
	append_text(out, "action", (struct slice){(const uint8_t *)word, size});
}

/* ---- what is noted ---- */

/* Nobody can write above them, and so not delete them with what is around. */
static bool
is_watched(const struct operation *operation)
{
	for (unsigned i = 0; i < sizeof places / sizeof *places; i++)
		if (path_is_within(operation->path, slice_of(places[i])))
			return true;
	return false;
}

static void
note_node(struct member *member, struct json_writer *note, const struct operation *operation,
          char condition)
{
	if (op_class(operation->op) != OP_CLASS_WRITE ||
	    !(member->options.audits_writes || operation->op == OP_SET_ACL ||
	      operation->op == OP_KEEP || operation->op == OP_FORGET || is_watched(operation)))
		return;
	buffer_append(&note->text, &condition, 1);
	append_action(note, op_name(operation->op));
	json_string_slice(note, "path", operation->path);
	if ((operation->flags & OP_RECURSIVE) != 0)
		json_bool(note, "subtree", true);
	buffer_append(&note->text, "\n", 1);
}

static void
note_branch(struct member *member, struct json_writer *note, struct cursor operations,
            uint32_t count, char condition)
{
	for (uint32_t i = 0; i < count; i++) {
		struct operation operation;

		operation_next(&operations, &operation);
		note_node(member, note, &operation, condition);
	}
}

static void
note_transaction(struct member *member, struct json_writer *note, struct slice body)
{
	struct transaction transaction;

	if (transaction_decode(body, &transaction, NULL) != SYNOD_OK)
		return;
	note_branch(member, note, transaction.then_operations, transaction.then_count, IN_THEN);
	note_branch(member, note, transaction.else_operations, transaction.else_count, IN_ELSE);
}

/* Note each key that KV_WRITE changes as a put or a delete of its node; a prefix, as it is given.
 */
static void
note_keys(struct member *member, struct json_writer *note, const struct operation *write)
{
	struct kv_request request;

	if (!member->options.audits_writes || !kv_request_decode(write->key, &request))
		return;
	for (uint32_t i = 0; i < request.count; i++) {
		struct operation operation = {0};
		struct kv_operation verb;
		struct kv_text path;

		kv_operation_next(&request.operations, &verb);
		if (verb.verb >= KV_GET)
			continue;
		if (verb.verb == KV_DELETE_TREE ||
		    !kv_key_to_node_in(KV_LAYOUT_LONG, verb.key, &path)) {
			kv_text_set(&path, slice_of("/"));
			kv_text_join(&path, verb.key);
		}
		operation.op = verb.verb >= KV_DELETE ? OP_DELETE : OP_PUT;
		operation.flags = verb.verb == KV_DELETE_TREE ? OP_RECURSIVE : 0;
		operation.path = kv_slice(&path);
		note_node(member, note, &operation, ALWAYS);
	}
}

static void
note_operation(struct member *member, struct json_writer *note, const struct operation *operation)
{
	if (operation->op == OP_KV_WRITE)
		note_keys(member, note, operation);
	else
		note_node(member, note, operation, ALWAYS);
}

static bool
is_noted(const struct member *member, const struct operation *operation)
{
	switch (operation->op) {
	case OP_MEMBER_ADD:
	case OP_MEMBER_CHANGE:
	case OP_JOIN:
	case OP_REJOIN:
	case OP_TRANSFER:
	case OP_REVISION_RAISE:
	case OP_SESSION_RESUME:
	case OP_REVOKE: return true;
	case OP_BACKUP: return operation->copy == 0; /* not each of its pieces */
	case OP_SESSION_CLOSE: return false;
	default: return member->options.audits_writes && op_class(operation->op) == OP_CLASS_WRITE;
	}
}

static const char *
name_of_aim(uint64_t aim)
{
	switch (aim) {
	case STANDING_GONE: return "gone";
	case STANDING_LEARNER: return "learner";
	case STANDING_VOTER: return "voter";
	default: return "?";
	}
}

static void
note_other(struct member *member, struct json_writer *note, const struct request *request)
{
	struct operation operation;

	if (request_body_decode(request->op, request->body, &operation, NULL) != SYNOD_OK ||
	    !is_noted(member, &operation))
		return;
	buffer_append(&note->text, &(char){ALWAYS}, 1);
	append_action(note, op_name(request->op));
	if (operation.member.size > 0)
		append_text(note, "name", operation.member);
	if (operation.address.size > 0)
		append_text(note, "address", operation.address);
	if (operation.replaced.size > 0)
		append_text(note, "replaces", operation.replaced);
	if (operation.aim != 0)
		append_text(note, "becomes", slice_of(name_of_aim(operation.aim)));
	if (operation.op == OP_REVISION_RAISE)
		json_number(note, "above", operation.at_least);
	if (operation.owner != 0)
		json_number(note,
		            operation.is_session || operation.op == OP_SESSION_RESUME ? "session"
		                                                                      : "lease",
		            operation.owner);
	buffer_append(&note->text, "\n", 1);
}

void
audit_begin(struct member *member, struct pending *pending, const struct request *request)
{
	struct json_writer note = {
		.text = pending->log.audit, .needs_comma = true, .escapes_invisible = true};
	const struct op_row *row = op_row(request->op);
	struct operation operation;

	if (!member->options.audit || row->class == OP_CLASS_READ || row->class == OP_CLASS_WATCH)
		return;
	if (request->op == OP_TXN)
		note_transaction(member, &note, request->body);
	else if (row->word == NULL)
		note_other(member, &note, request);
	else if (operation_decode(request->op, request->body, &operation, NULL) == SYNOD_OK)
		note_operation(member, &note, &operation);
	pending->log.audit = note.text;
	if (member->requests.audit_bytes + pending->log.audit.size > AUDIT_KEPT_MAX) {
		member->options.audit(member->options.audit_context, NULL, 0);
		buffer_fini(&pending->log.audit);
	}
	member->requests.audit_bytes += pending->log.audit.size;
}

/* ---- what is written ---- */

static void
begin_line(struct member *member, struct json_writer *line, const struct client *client)
{
	struct stream *stream = client->connection->stream;
	char address[MEMBER_ADDRESS_MAX + 1];

	audit_line_begin(line, clock_wall_ms(member->options.clock), member->name);
	stream->ops->peer_address(stream, address, sizeof address);
	append_text(line, "user", slice_of(client->user[0] ? client->user : ACCESS_ANONYMOUS));
	append_text(line, "from", slice_of(address));
	if (client->is_zookeeper)
		json_string(line, "protocol", "zookeeper");
}

static void
end_line(struct member *member, struct json_writer *line, const char *result, uint64_t revision)
{
	append_text(line, "result", slice_of(result));
	if (revision != 0)
		json_number(line, "revision", revision);
	audit_line_end(line);
	CHECK(!line->text.failed);
	member->options.audit(member->options.audit_context, (const char *)line->text.bytes,
	                      line->text.size);
}

/* It was not done, and the client asks again by itself. */
static bool
is_only_put_off(const struct pending *pending)
{
	bool has_left = pending_as_write(pending).tag != 0 || pending_as_write(pending).slot != 0;

	if (!pending->outcome.is_known)
		return !has_left;
	switch (pending->outcome.error) {
	case SYNOD_OUT_OF_ORDER:
	case SYNOD_BUSY: return true;
	case SYNOD_RETRY: return !has_left;
	default: return false;
	}
}

static void
write_lines(struct member *member, const struct pending *pending)
{
	const struct pending_outcome *outcome = &pending->outcome;
	const char *at = (const char *)pending->log.audit.bytes;
	const char *end = at + pending->log.audit.size;
	struct json_writer line;
	size_t head_size;

	begin_line(member, &line, pending->client);
	if (pending->log.trace.text[0] != '\0')
		append_text(&line, "traceparent", slice_of(pending->log.trace.text));
	head_size = line.text.size;
	while (at < end) {
		const char *next = memchr(at, '\n', (size_t)(end - at));

		if (*at == ALWAYS || !outcome->has_branch || (*at == IN_THEN) == outcome->is_then) {
			line.text.size = head_size;
			buffer_append(&line.text, at + 1, (size_t)(next - at - 1));
			end_line(member, &line,
			         outcome->is_known ? error_name(outcome->error) : "UNKNOWN",
			         outcome->revision);
		}
		at = next + 1;
	}
	json_fini(&line);
}

void
audit_end(struct member *member, struct pending *pending)
{
	if (pending->log.audit.size == 0)
		return;
	if (!is_only_put_off(pending))
		write_lines(member, pending);
	member->requests.audit_bytes -= pending->log.audit.size;
	buffer_fini(&pending->log.audit);
}

void
audit_login(struct member *member, const struct client *client, const char *name,
            const char *source, int error, const char *why)
{
	struct stream *stream = client->connection->stream;
	char address[MEMBER_ADDRESS_MAX + 1];
	struct json_writer line;

	if (!member->options.audit)
		return;
	stream->ops->peer_address(stream, address, sizeof address);
	begin_line(member, &line, client);
	append_action(&line, "LOGIN");
	if (error != SYNOD_OK && name[0] != '\0')
		append_text(&line, "name", slice_of(name));
	/* The login of an HTTP client has "for" even where "from" is the same address. */
	if (source != NULL &&
	    strcmp(source, stream_is_in_process(stream) ? TRANSPORT_LOCAL_PEER : address) != 0)
		append_text(&line, "for", slice_of(source));
	if (why != NULL)
		append_text(&line, "reason", slice_of(why));
	end_line(member, &line, error_name(error), 0);
	json_fini(&line);
}
