/* Writes a drain into the text of a record. */
#include "shared/protocol/drained_record.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "shared/base/json_span.h"
#include "shared/protocol/hosts.h"

#define RECORD_SIZE_MAX (64U << 10) /* resolvers ignore larger records */
#define CHECKS_MAX      32
#define SPRING_PAYLOAD  "org.springframework.cloud.zookeeper.discovery.ZookeeperInstance"

static const struct slice absent;

/* ---- reading ---- */

static bool
has_any(struct slice object, const char *name, const char *const *texts)
{
	while (*texts != NULL && !json_span_has(object, name, *texts))
		texts++;
	return *texts != NULL;
}

static bool
is_literal(struct slice object, const char *name, const char *literal)
{
	return slice_equal(json_span_member(object, name), slice_of(literal));
}

static bool
is_check(struct slice check)
{
	static const char *const kinds[] = {"http",     "tcp",     "grpc",     "ttl",
	                                    "external", "command", "function", NULL};
	static const char *const statuses[] = {"passing", "warning", "critical", NULL};
	static const char *const sources[] = {"initial", "report", "probe", "expiry", NULL};

	return json_span_string(check, "id").size > 0 && has_any(check, "kind", kinds) &&
	       has_any(check, "status", statuses) && has_any(check, "source", sources);
}

/* The field "checks".  It has no elements if it is a program's own field of that name. */
struct checks {
	struct slice field;
	struct slice host;
	struct slice others[CHECKS_MAX];
	size_t other_count;
};

static struct checks
checks_of(struct slice text)
{
	const struct checks none = {.field = json_span_member(text, "checks")};
	struct json_items items = json_items_of(none.field, '[');
	struct checks checks = none;

	for (size_t count = 0; json_items_next(&items); count++) {
		if (count == CHECKS_MAX || !is_check(items.value))
			return none;
		if (json_span_has(items.value, "id", HOST_CHECK_ID))
			checks.host = items.value;
		else
			checks.others[checks.other_count++] = items.value;
	}
	return items.is_malformed ? none : checks;
}

/* A host that is merely silent may still have instances that are kept. */
static bool
withdraws(struct slice host_check)
{
	return json_span_has(host_check, "status", "critical") &&
	       json_span_member(host_check, "silent_since_ms").bytes == NULL &&
	       !is_literal(host_check, "protected", "true");
}

static struct slice
spring_metadata_of(struct slice text)
{
	return json_span_member(json_span_member(text, "payload"), "metadata");
}

/* Return false if the record is draining, also by Curator's fields, or has an unknown state. */
static bool
takes_host_check(struct slice text)
{
	static const char *const states[] = {"passing", "warning", "starting", "critical", NULL};

	if (json_span_member(text, "state").bytes != NULL)
		return has_any(text, "state", states);
	return json_span_string(text, "serviceType").bytes == NULL ||
	       (!is_literal(text, "enabled", "false") &&
	        !json_span_has(spring_metadata_of(text), "instance_status", "OUT_OF_SERVICE"));
}

/* ---- the check of a drained host ---- */

/* Return the value of the check's field SAVED: the earlier one, or else VALUE. */
static struct slice
saved_value(const struct checks *checks, const char *saved, struct slice value)
{
	struct json_items members = json_items_of(checks->host, '{');

	while (json_items_next(&members))
		if (slice_equal(members.name, slice_of(saved)))
			return members.value;
	return value;
}

/* SHARING is the field that the check replaces, or absent. */
static void
append_host_check(struct buffer *out, struct slice text, const struct checks *checks,
                  struct slice sharing, struct slice fixed)
{
	bool is_first = checks->host.bytes == NULL && checks->other_count == 0;
	bool has_state = is_first && !json_span_has(text, "state", "passing");
	const struct json_change saved[] = {
		{"own_state", saved_value(checks, "own_state",
	                                  has_state ? json_span_member(text, "state") : absent)},
		{"own_checks",
	         saved_value(checks, "own_checks", is_first ? checks->field : absent)},
		{"own_enabled", saved_value(checks, "own_enabled", absent)},
		{"own_sharing", saved_value(checks, "own_sharing", sharing)},
	};

	json_span_change(out, fixed, saved, sizeof saved / sizeof saved[0]);
}

static void
append_checks(struct buffer *out, struct slice text, const struct checks *checks,
              struct slice sharing, const char *node, uint64_t now_ms)
{
	char fixed[256];

	snprintf(fixed, sizeof fixed,
	         "{\"id\":\"" HOST_CHECK_ID "\",\"name\":\"Host\",\"kind\":\"tcp\","
	         "\"status\":\"critical\",\"output\":\"" HOST_DRAINED_OUTPUT "\","
	         "\"source\":\"probe\",\"since_ms\":%" PRIu64 "}",
	         node, now_ms);
	buffer_append(out, "[", 1);
	for (size_t i = 0; i < checks->other_count; i++) {
		buffer_append(out, checks->others[i].bytes, checks->others[i].size);
		buffer_append(out, ",", 1);
	}
	append_host_check(out, text, checks, sharing, slice_of(fixed));
	buffer_append(out, "]", 1);
}

/* Without "expected", no standby takes the record for being unusable. */
static void
append_with_host(struct buffer *out, struct slice text, const struct checks *checks,
                 const char *node, uint64_t now_ms)
{
	struct slice sharing = json_span_member(text, "sharing");
	bool is_expected = is_literal(sharing, "expected", "true");
	struct buffer array = BUFFER_EMPTY, held = BUFFER_EMPTY;

	append_checks(&array, text, checks, is_expected ? sharing : absent, node, now_ms);
	json_span_change(&held, sharing, &(struct json_change){"expected", absent}, 1);
	json_span_change(out, text,
	                 (const struct json_change[]){
				 {"sharing", is_expected ? buffer_slice(&held) : sharing},
				 {"state", slice_of("\"critical\"")},
				 {"checks", buffer_slice(&array)},
			 },
	                 3);
	buffer_append(out, "\n", 1);
	out->failed |= array.failed || held.failed;
	buffer_fini(&array);
	buffer_fini(&held);
}

bool
drained_record_add_host(struct buffer *out, struct slice text, const char *node, uint64_t now_ms)
{
	size_t start = out->size;
	struct checks checks;

	if (text.size > RECORD_SIZE_MAX || !json_span_is_object(text) || !takes_host_check(text))
		return false;
	checks = checks_of(text);
	if (checks.other_count == CHECKS_MAX ||
	    (withdraws(checks.host) && json_span_has(text, "state", "critical")))
		return false;
	append_with_host(out, text, &checks, node, now_ms);
	if (out->size - start <= RECORD_SIZE_MAX)
		return true;
	out->size = start;
	return false;
}

/* ---- Curator and Spring ---- */

bool
drained_record_is_of_spring(struct slice text)
{
	return json_span_has(json_span_member(text, "payload"), "@class", SPRING_PAYLOAD);
}

/* Another payload is the application's own class, which may reject a further field. */
static struct slice
withdraw_payload(struct buffer *out, struct slice text, bool is_for_spring)
{
	struct slice payload = json_span_member(text, "payload");
	struct buffer metadata = BUFFER_EMPTY;

	if (payload.bytes == NULL && is_for_spring)
		payload = slice_of("{\"@class\":\"" SPRING_PAYLOAD "\"}");
	if (!json_span_has(payload, "@class", SPRING_PAYLOAD) &&
	    json_span_string(spring_metadata_of(text), "instance_status").bytes == NULL)
		return absent;
	json_span_change(&metadata, spring_metadata_of(text),
	                 &(struct json_change){"instance_status", slice_of("\"OUT_OF_SERVICE\"")},
	                 1);
	json_span_change(out, payload, &(struct json_change){"metadata", buffer_slice(&metadata)},
	                 1);
	out->failed |= metadata.failed;
	buffer_fini(&metadata);
	return buffer_slice(out);
}

bool
drained_record_for_curator(struct buffer *out, struct slice text, bool is_omitted,
                           bool is_for_spring)
{
	static const char *const unusable[] = {"starting", "critical", "draining", NULL};
	struct buffer payload = BUFFER_EMPTY;
	struct json_change changes[] = {{"enabled", slice_of("false")}, {"payload", absent}};

	if (text.size > RECORD_SIZE_MAX ||
	    !(is_omitted || has_any(text, "state", unusable) || withdraws(checks_of(text).host)) ||
	    json_span_string(text, "address").bytes == NULL || !json_span_is_object(text))
		return false;
	changes[1].value = withdraw_payload(&payload, text, is_for_spring);
	json_span_change(out, text, changes, changes[1].value.bytes != NULL ? 2 : 1);
	out->failed |= payload.failed;
	buffer_fini(&payload);
	return true;
}
