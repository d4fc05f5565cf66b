/* Adds Consul's view to a decoded record: first with the strings of its JSON, then in one block. */
#include "server/gateway/catalog/entry.h"

#include <arpa/inet.h>
#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/check_definition.h"
#include "client/record/host_check.h"
#include "client/record/record.h"
#include "server/gateway/consul_format/agent_identity.h"
#include "server/gateway/consul_format/record_format.h"
#include "server/gateway/consul_format/typed_objects.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"
#include "shared/base/hash_map.h"
#include "shared/base/utf8.h"
#include "shared/net/wildcard.h"

#define CHECKS_MAX    (INSTANCE_CHECKS_MAX + 2) /* with a check of 0.2.0 and maintenance mode */
#define STRINGS_MAX   (9 + 7 * CHECKS_MAX)

#define NAME_PART_MAX 280 /* of a service or an instance, in the names of its derived check */

#define DEFAULT_REASON(what)                                                                       \
	"Maintenance mode is enabled for this " what                                               \
	", but no reason was provided. This is a default message."

/* An instance under construction. */
struct draft {
	struct catalog_instance entry;
	const struct decoded_record *decoded;
	const struct consul_fields *consul;
	struct catalog_check checks[CHECKS_MAX];
	char check_id[NAME_PART_MAX + 20], check_name[NAME_PART_MAX + 20], maintenance_id[600];
	char *printed[CHECKS_MAX + 1]; /* JSON texts, freed with the draft */
	size_t printed_count;
	const char **strings[STRINGS_MAX]; /* the pointers whose targets move into the block */
	size_t string_count;
};

bool
catalog_address_parse(const char *text, struct catalog_address *address)
{
	*address = (struct catalog_address){{[10] = 0xff, [11] = 0xff}};
	return inet_pton(AF_INET, text, address->bytes + 12) == 1 ||
	       inet_pton(AF_INET6, text, address->bytes) == 1;
}

/* ---- fields ---- */

static unsigned
weight_of(double number)
{
	return number >= 0 && number <= 65535 ? (unsigned)number : 1;
}

/* Free OBJECT and return its text, or "" if it is empty or not valid UTF-8. */
static const char *
print_object(struct draft *draft, cJSON *object)
{
	char *text;

	CHECK(object != NULL);
	if (object->child == NULL) {
		cJSON_Delete(object);
		return "";
	}
	text = json_to_text(object);
	cJSON_Delete(object);
	draft->printed[draft->printed_count++] = text;
	return utf8_is_valid(slice_of(text)) ? text : "";
}

/* A record cannot claim the name of a service other than the one that it is stored in. */
static const char *
consul_service_of(const struct draft *draft)
{
	const char *service = draft->entry.service;
	const char *claimed = nonempty_or(draft->consul->service, service);
	char directory[CONSUL_NAME_SIZE];

	if (strcmp(claimed, service) == 0)
		return service;
	consul_service_directory(claimed, directory);
	return strcmp(directory, service) == 0 ? claimed : service;
}

/* Likewise, a node has one possible record. */
static bool
is_record_of_its_node(const struct catalog_instance *entry)
{
	char name[CONSUL_NAME_SIZE];

	consul_node_record_name(entry->node, name);
	return entry->is_consul && strcmp(name, entry->instance.id) == 0;
}

static void
read_consul_fields(struct draft *draft)
{
	struct catalog_instance *entry = &draft->entry;
	const struct synod_instance *instance = &entry->instance;
	const struct consul_fields *consul = draft->consul;
	const cJSON *tagged = consul->tagged_addresses;

	entry->node = nonempty_or(consul->node, instance->address);
	entry->node_address = entry->is_node ? instance->address
	                                     : nonempty_or(consul->node_address, instance->address);
	if (address_is_wildcard(entry->node_address))
		entry->node_address = "";
	entry->node_id = nonempty_or(consul->node_id, "");
	entry->consul_service = consul_service_of(draft);
	entry->consul_id = nonempty_or(consul->id, instance->id);
	entry->host = nonempty_or(consul->host, "");
	entry->machine = nonempty_or(consul->machine, "");
	entry->tagged_addresses =
		tagged != NULL ? print_object(draft, consul_typed_addresses(tagged, entry->is_node))
			       : "";
	entry->passing_weight = entry->warning_weight = instance->weight;
	if (entry->is_consul) {
		entry->passing_weight = weight_of(draft->decoded->stored.weight);
		entry->warning_weight =
			consul->weight_warning.is_set ? weight_of(consul->weight_warning.value) : 1;
	}
	entry->is_legacy = entry->is_consul && !consul->format.is_set;
	entry->has_metadata = draft->decoded->stored.has_metadata;
	entry->is_from_catalog = consul->catalog;
	entry->is_address_omitted = consul->address_omitted;
	entry->enables_tag_override = consul->enable_tag_override;
}

/* ---- checks ---- */

static void
read_agent_check(const struct consul_check_fields *fields, struct catalog_check *check)
{
	static const char *const kinds[] = {"http", "tcp", "grpc", "script"};

	if (!fields->is_run_by_agent || strcmp(check->kind, "external") != 0)
		return;
	check->is_run_by_agent = true;
	check->sequence = agent_sequence_of(fields->sequence);
	for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
		if (strcmp(nonempty_or(fields->kind, ""), kinds[i]) == 0)
			check->kind = kinds[i];
}

/* Keep the checks sorted by ID, and ignore a second one with the same ID. */
static void
add_check(struct draft *draft, struct catalog_check check)
{
	const struct consul_check_fields fields = consul_fields_of_check(draft->consul, check.id);
	size_t count = draft->entry.check_count, at = 0;

	while (at < count && strcmp(draft->checks[at].id, check.id) < 0)
		at++;
	if (at < count && strcmp(draft->checks[at].id, check.id) == 0)
		return;
	memmove(&draft->checks[at + 1], &draft->checks[at], (count - at) * sizeof check);
	check.definition =
		fields.definition != NULL
			? print_object(draft, consul_typed_definition(fields.definition, NULL))
			: "";
	check.host = draft->entry.is_node ? nonempty_or(fields.host, "") : "";
	check.former_node = draft->entry.is_node ? nonempty_or(fields.former_node, "") : "";
	check.is_protected &= !draft->entry.is_node || !catalog_is_heartbeat(&check);
	read_agent_check(&fields, &check);
	draft->checks[at] = check;
	draft->entry.check_count++;
}

static enum synod_health
status_of(int health)
{
	return health == SYNOD_PASSING   ? SYNOD_PASSING
	       : health == SYNOD_WARNING ? SYNOD_WARNING
	                                 : SYNOD_CRITICAL;
}

static void
add_stored_checks(struct draft *draft)
{
	const struct synod_check_result *results = draft->entry.instance.checks;

	for (size_t i = 0; i < draft->entry.stored_check_count; i++)
		if (!check_is_host(results[i].id))
			add_check(draft, (struct catalog_check){
						 .id = results[i].id,
						 .name = results[i].name,
						 .notes = results[i].notes,
						 .output = results[i].output,
						 .kind = synod_check_kind_name(results[i].kind),
						 .status = status_of((int)results[i].status),
						 .is_protected = results[i].is_protected,
					 });
}

static void
add_legacy_check(struct draft *draft)
{
	const struct consul_fields *consul = draft->consul;
	const char *status = nonempty_or(consul->status, NULL);

	if (status == NULL || !draft->entry.is_legacy)
		return;
	add_check(draft, (struct catalog_check){
				 .id = nonempty_or(consul->check_id, ""),
				 .name = nonempty_or(consul->check_name, ""),
				 .notes = nonempty_or(consul->notes, ""),
				 .output = nonempty_or(consul->output, ""),
				 .kind = consul->ttl_ms.is_set ? "ttl" : "external",
				 .status = status_of(record_health_of(status)),
				 .is_derived = true,
			 });
}

/* Return why the first of the worst checks fails, or else the state.  The check of the host counts
 * only if it accounts for that state. */
static const char *
state_output(const struct draft *draft)
{
	const struct synod_instance *instance = &draft->entry.instance;
	const struct synod_check_result *worst = NULL;

	for (size_t i = 0; draft->entry.is_valid && i < instance->check_count; i++) {
		const struct synod_check_result *check = &instance->checks[i];

		if ((check->source == SYNOD_SOURCE_SELF || check->status == instance->health) &&
		    check->output[0] != '\0' && (worst == NULL || check->status > worst->status))
			worst = check;
	}
	return worst != NULL ? worst->output : nonempty_or(draft->decoded->stored.state, "");
}

static void
surround(char *text, const char *prefix, const char *name, const char *suffix)
{
	stpcpy(mempcpy(stpcpy(text, prefix), name, strnlen(name, NAME_PART_MAX)), suffix);
}

/* A program that registers through libsynod reports its own state, as with a TTL check. */
static void
add_state_check(struct draft *draft)
{
	const struct synod_instance *instance = &draft->entry.instance;

	surround(draft->check_id, "service:", instance->id, "");
	surround(draft->check_name, "Service '", draft->entry.service, "' check");
	add_check(draft, (struct catalog_check){
				 .id = draft->check_id,
				 .name = draft->check_name,
				 .notes = "",
				 .output = state_output(draft),
				 .kind = "ttl",
				 .status = status_of((int)instance->health),
				 .is_derived = true,
			 });
}

static void
add_maintenance_check(struct draft *draft)
{
	const struct catalog_instance *entry = &draft->entry;
	const char *reason =
		nonempty_or(draft->consul->maintenance,
	                    entry->is_node ? DEFAULT_REASON("node") : DEFAULT_REASON("service"));

	if (entry->instance.health != SYNOD_DRAINING)
		reason = entry->host_check->output;
	snprintf(draft->maintenance_id, sizeof draft->maintenance_id, "_service_maintenance:%s",
	         entry->consul_id);
	add_check(draft, (struct catalog_check){
				 .id = entry->is_node ? "_node_maintenance" : draft->maintenance_id,
				 .name = entry->is_node ? "Node Maintenance Mode"
	                                                : "Service Maintenance Mode",
				 .notes = nonempty_or(draft->decoded->stored.maintenance, reason),
				 .output = "",
				 .kind = "maintenance",
				 .status = SYNOD_CRITICAL,
				 .is_derived = true,
			 });
}

/* Clients that judge an entry by its checks would see nothing of the drain of another node. */
static bool
is_drained_elsewhere(const struct catalog_instance *entry)
{
	char own[CONSUL_NAME_SIZE];

	if (!entry->is_consul || entry->is_node || !host_check_is_drain(entry->host_check))
		return false;
	consul_node_record_name(entry->node, own);
	return !host_check_is_drain_of(entry->host_check, own);
}

static void
read_checks(struct draft *draft)
{
	const struct catalog_instance *entry = &draft->entry;

	add_stored_checks(draft);
	add_legacy_check(draft);
	if (entry->instance.health == SYNOD_DRAINING || is_drained_elsewhere(entry))
		add_maintenance_check(draft);
	else if (!entry->is_consul && (entry->check_count == 0 || entry->host_check != NULL))
		add_state_check(draft);
}

bool
catalog_is_heartbeat(const struct catalog_check *check)
{
	return strcmp(check->id, HEARTBEAT_CHECK_ID) == 0;
}

bool
catalog_is_heard(const struct catalog_instance *entry)
{
	for (size_t i = 0; i < entry->check_count; i++)
		if (catalog_is_heartbeat(&entry->checks[i]))
			return entry->checks[i].status == SYNOD_PASSING;
	return false;
}

static enum liveness
liveness_without_heartbeat(const struct catalog_instance *node)
{
	enum liveness liveness = LIVENESS_HEALTHY;

	for (size_t i = 0; i < node->check_count && liveness != LIVENESS_FAILED; i++)
		if (node->checks[i].status == SYNOD_CRITICAL &&
		    !catalog_is_heartbeat(&node->checks[i]))
			liveness = node->checks[i].is_protected ? LIVENESS_KEPT : LIVENESS_FAILED;
	return liveness;
}

/* ---- the block ---- */

/* The ID and the address are in the record already. */
static void
keep(struct draft *draft, const char **string)
{
	CHECK(draft->string_count < STRINGS_MAX);
	if ((*string)[0] == '\0')
		*string = "";
	else if (*string != draft->entry.instance.id && *string != draft->entry.instance.address)
		draft->strings[draft->string_count++] = string;
}

static void
keep_strings(struct draft *draft)
{
	struct catalog_instance *entry = &draft->entry;
	const char **const strings[] = {
		&entry->service,        &entry->node,
		&entry->node_address,   &entry->node_id,
		&entry->consul_service, &entry->consul_id,
		&entry->host,           &entry->tagged_addresses,
		&entry->machine,
	};

	for (size_t i = 0; i < sizeof strings / sizeof strings[0]; i++)
		keep(draft, strings[i]);
	for (size_t i = 0; i < entry->check_count; i++) {
		struct catalog_check *check = &draft->checks[i];

		keep(draft, &check->definition);
		keep(draft, &check->host);
		keep(draft, &check->former_node);
		if (!check->is_derived) /* the record has its other strings */
			continue;
		keep(draft, &check->id);
		keep(draft, &check->name);
		keep(draft, &check->notes);
		keep(draft, &check->output);
	}
}

/* Copy SIZE bytes to *END, which moves behind them. */
static void *
append(char **end, const void *bytes, size_t size)
{
	char *copy = *end;

	if (size > 0)
		memcpy(copy, bytes, size);
	*end += size;
	return copy;
}

static const cJSON *
first_of_list(const cJSON *array)
{
	return array != NULL && cJSON_IsArray(array) ? array->child : NULL;
}

/* Return the size of the strings in ARRAY, which may be any value, and add their number to *COUNT.
 */
static size_t
measure_list(const cJSON *array, unsigned *count)
{
	size_t size = 0;

	for (const cJSON *item = first_of_list(array); item != NULL; item = item->next) {
		if (cJSON_IsString(item)) {
			size += strlen(item->valuestring) + 1;
			++*count;
		}
	}
	return size;
}

/* Copy those strings to *END and their pointers to LIST, and return what follows these. */
static const char **
append_list(char **end, const cJSON *array, const char **list)
{
	for (const cJSON *item = cJSON_IsArray(array) ? array->child : NULL; item != NULL;
	     item = item->next)
		if (cJSON_IsString(item))
			*list++ = append(end, item->valuestring, strlen(item->valuestring) + 1);
	return list;
}

static void
instance_free(struct catalog_item *item)
{
	record_release(((struct catalog_instance *)item)->record);
	free(item);
}

/* The block holds the entry, its arrays, the record's text and the strings. */
static struct catalog_instance *
pack(struct draft *draft, struct slice text)
{
	struct catalog_instance *entry = &draft->entry, *block;
	const struct consul_fields *consul = draft->consul;
	const cJSON *tags = consul->tags == NULL && consul->more_tags != NULL
	                            ? draft->decoded->stored.tags
	                            : consul->tags;
	unsigned address_count = cJSON_IsArray(consul->addresses); /* for the final NULL */
	size_t size = text.size + 1 + measure_list(tags, &entry->consul_tag_count) +
	              measure_list(consul->more_tags, &entry->consul_tag_count) +
	              measure_list(consul->addresses, &address_count);
	size_t checks_size = entry->check_count * sizeof *draft->checks;
	size_t head_size = sizeof *entry + checks_size +
	                   ((size_t)entry->consul_tag_count + address_count) * sizeof(char *);
	const char **list;
	char *end;

	keep_strings(draft);
	for (size_t i = 0; i < draft->string_count; i++)
		size += strlen(*draft->strings[i]) + 1;
	block = check_malloc(head_size + size);
	end = (char *)block + head_size;
	entry->text = append(&end, text.bytes, text.size);
	entry->size = (unsigned)text.size;
	*end++ = '\0';
	for (size_t i = 0; i < draft->string_count; i++)
		*draft->strings[i] =
			append(&end, *draft->strings[i], strlen(*draft->strings[i]) + 1);
	entry->consul_tags = list = (const char **)((char *)(block + 1) + checks_size);
	list = append_list(&end, consul->more_tags, append_list(&end, tags, list));
	if (address_count > 0) {
		entry->addresses = list;
		*append_list(&end, consul->addresses, list) = NULL;
	}
	if (entry->consul_tag_count == 0) {
		entry->consul_tags = entry->instance.tags;
		entry->consul_tag_count = (unsigned)entry->instance.tag_count;
	}
	for (size_t i = 0; i < entry->check_count; i++)
		draft->checks[i].owner = block;
	entry->checks = memcpy(block + 1, draft->checks, checks_size);
	return memcpy(block, entry, sizeof *entry);
}

static uint64_t
hash_text(uint64_t hash, const char *text)
{
	return hash_integer(hash) ^ hash_bytes(slice_of(text));
}

uint64_t
catalog_definition_hash(const struct catalog_instance *entry)
{
	const struct synod_instance *instance = &entry->instance;
	const char *const texts[] = {
		instance->address,     instance->zone,      instance->version,
		entry->node,           entry->node_address, entry->node_id,
		entry->consul_service, entry->consul_id,    entry->tagged_addresses,
	};
	uint64_t hash = (uint64_t)instance->port << 40 | (uint64_t)entry->passing_weight << 24 |
	                entry->warning_weight << 8 | (unsigned)entry->is_dormant << 3 |
	                (unsigned)entry->is_listed << 2 | (unsigned)entry->is_address_omitted << 1 |
	                entry->enables_tag_override;

	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		hash = hash_text(hash, texts[i]);
	for (size_t i = 0; i < entry->consul_tag_count; i++)
		hash = hash_text(hash, entry->consul_tags[i]);
	for (size_t i = 0; i < instance->metadata_count; i++)
		hash = hash_text(hash_text(~hash, instance->metadata[i].name),
		                 instance->metadata[i].value);
	return hash;
}

/* ---- instances ---- */

/* Consul's API and DNS need no port, and accept any ID. */
static bool
can_be_listed(const struct catalog_instance *entry)
{
	if (entry->is_consul)
		return !address_is_wildcard(entry->instance.address);
	return entry->is_valid ||
	       (entry->is_well_formed && record_address_is_valid(entry->instance.address));
}

static void
take_record(struct draft *draft, const struct decoded_record *decoded)
{
	struct catalog_instance *entry = &draft->entry;

	draft->decoded = decoded;
	draft->consul = &decoded->consul;
	entry->stored_check_count = (unsigned)decoded->stored_check_count;
	record_retain(decoded->record);
	entry->record = decoded->record;
	entry->is_valid = decoded->is_valid;
	entry->is_well_formed = decoded->is_well_formed;
	entry->instance = decoded->record->instance;
	entry->liveness = instance_liveness(&entry->instance);
	entry->host_check = host_check_of(&entry->instance);
	entry->has_ip = !address_is_wildcard(entry->instance.address) &&
	                catalog_address_parse(entry->instance.address, &entry->ip);
}

const struct catalog_instance *
catalog_instance_new(const char *service, const char *name, const struct synod_node *node)
{
	/* Larger data is no record, and is not kept. */
	struct slice text = {node->data, node->size <= RECORD_DECODE_SIZE_MAX ? node->size : 0};
	struct draft space, *draft = &space;
	struct catalog_instance *entry = &draft->entry;
	struct decoded_record decoded;
	bool has_memory = record_decode_node(name, node, &decoded);

	CHECK(has_memory);
	*entry = (struct catalog_instance){.item = {1, instance_free}, .service = service};
	draft->string_count = draft->printed_count = 0;
	take_record(draft, &decoded);
	entry->is_node = strcmp(service, CONSUL_NODES_DIRECTORY) == 0;
	entry->is_dormant = !entry->is_node && instance_is_dormant(&entry->instance);
	entry->is_consul = decoded.consul.object != NULL;
	entry->is_restricted = (node->stat.acl_summary & SYNOD_ACL_READ) != 0;
	read_consul_fields(draft);
	entry->is_listed = entry->is_node ? is_record_of_its_node(entry) : can_be_listed(entry);
	if (entry->is_listed)
		read_checks(draft);
	entry = pack(draft, text);
	if (entry->is_node && host_is_agent(entry->host))
		entry->liveness = liveness_without_heartbeat(entry);
	while (draft->printed_count > 0)
		cJSON_free(draft->printed[--draft->printed_count]);
	decoded_record_fini(&decoded);
	return entry;
}

const struct catalog_instance *
catalog_instance_retain(const struct catalog_instance *instance)
{
	catalog_item_retain(&instance->item);
	return instance;
}

void
catalog_instance_release(const struct catalog_instance *instance)
{
	if (instance != NULL)
		catalog_item_release(&instance->item);
}
