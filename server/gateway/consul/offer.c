/* Services in Consul's words. */
#include "server/gateway/consul/offer.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "shared/base/error.h"
#include "shared/base/utf8.h"
#include "shared/net/address.h"
#include "shared/net/naming.h"

#define TTL_MIN_MS 1000
#define TTL_MAX_MS 604800000

/* A service that is critical for so long is forgotten; less than a minute is a minute. */
#define FORGET_MS     259200000
#define FORGET_MIN_MS 60000

__attribute__((format(printf, 2, 3))) static bool
wrong(char why[400], const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(why, 400, format, arguments);
	va_end(arguments);
	return false;
}

const char *
offer_text(const cJSON *json, const char *field)
{
	const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(json, field));

	return text != NULL ? text : "";
}

static cJSON *
own_part(const cJSON *record)
{
	return cJSON_GetObjectItemCaseSensitive(record, "consul");
}

static void
set(cJSON *json, const char *field, cJSON *value)
{
	cJSON_DeleteItemFromObjectCaseSensitive(json, field);
	if (value != NULL)
		cJSON_AddItemToObject(json, field, value);
}

void
offer_set(cJSON *record, const char *field, const char *text)
{
	set(own_part(record), field, text != NULL ? cJSON_CreateString(text) : NULL);
}

/* ---- registering ---- */

static bool
is_status(const char *text)
{
	return strcmp(text, "passing") == 0 || strcmp(text, "warning") == 0 ||
	       strcmp(text, "critical") == 0;
}

void
offer_judge(cJSON *record)
{
	const cJSON *own = own_part(record);
	const char *status = offer_text(own, "status");

	set(record, "state",
	    cJSON_CreateString(cJSON_HasObjectItem(own, "maintenance") ? "draining"
	                       : status[0] != '\0'                     ? status
	                                                               : "passing"));
}

/* Kinds of checks that somebody has to run: a member runs nothing. */
static const char *
runner_of(const cJSON *check)
{
	static const char *const kinds[] = {"HTTP",  "TCP",       "Script",    "Args",
	                                    "GRPC",  "UDP",       "H2PING",    "AliasService",
	                                    "Shell", "AliasNode", "OSService", "DockerContainerID"};

	for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
		const cJSON *value = cJSON_GetObjectItem(check, kinds[i]);

		if ((cJSON_IsString(value) && value->valuestring[0] != '\0') ||
		    cJSON_GetArraySize(value) > 0)
			return kinds[i];
	}
	return NULL;
}

bool
offer_take_check(cJSON *record, const cJSON *json, char why[400])
{
	cJSON *own = own_part(record);
	const char *runner = runner_of(json), *ttl = offer_text(json, "TTL");
	const char *status = offer_text(json, "Status"), *id = offer_text(json, "CheckID");
	char text[300];
	const char *forget = offer_text(json, "DeregisterCriticalServiceAfter");
	uint64_t ttl_ms = 0, forget_ms = FORGET_MS;

	if (id[0] == '\0')
		id = offer_text(json, "ID");
	if (runner != NULL)
		return wrong(why,
		             "a member runs no %s checks: run them beside the service, as in "
		             "'synod run --service web --port 8080 --check "
		             "http://127.0.0.1:8080/health -- ./web', or give the check a TTL "
		             "and report to it",
		             runner);
	if (ttl[0] == '\0' && status[0] == '\0')
		return wrong(why, "a check needs a TTL, as in \"TTL\": \"10s\"");
	if (ttl[0] != '\0' &&
	    (!consul_duration(ttl, &ttl_ms) || ttl_ms < TTL_MIN_MS || ttl_ms > TTL_MAX_MS))
		return wrong(why, "the TTL '%.40s' is none of 1s to 168h", ttl);
	if (status[0] != '\0' && !is_status(status))
		return wrong(why, "the status '%.40s' is none of passing, warning and critical",
		             status);
	snprintf(text, sizeof text, "service:%.255s", offer_text(own, "id"));
	offer_set(record, "check_id", id[0] != '\0' ? id : text);
	snprintf(text, sizeof text, "Service '%.63s' check", offer_text(own, "service"));
	offer_set(record, "check_name",
	          offer_text(json, "Name")[0] ? offer_text(json, "Name") : text);
	offer_set(record, "notes", offer_text(json, "Notes"));
	offer_set(record, "status", status[0] != '\0' ? status : "critical");
	if (forget[0] != '\0' && !consul_duration(forget, &forget_ms))
		return wrong(why, "DeregisterCriticalServiceAfter is no time, as in \"90m\"");
	forget_ms = forget_ms > FORGET_MIN_MS ? forget_ms : FORGET_MIN_MS;
	set(own, "forget_ms", ttl_ms > 0 ? cJSON_CreateNumber((double)forget_ms) : NULL);
	set(own, "ttl_ms", ttl_ms > 0 ? cJSON_CreateNumber((double)ttl_ms) : NULL);
	return true;
}

static bool
take_checks(cJSON *record, const cJSON *json, char why[400])
{
	const cJSON *check = cJSON_GetObjectItem(json, "Check");
	const cJSON *checks = cJSON_GetObjectItem(json, "Checks");

	if (cJSON_GetArraySize(checks) + (cJSON_GetArraySize(check) > 0) > 1)
		return wrong(why, "a service has one check here: report the worst of them to it");
	if (cJSON_GetArraySize(checks) == 1)
		check = checks->child;
	return cJSON_GetArraySize(check) == 0 || offer_take_check(record, check, why);
}

/* Ids may be any texts, and each agent has its own: the name shows the id, and is nobody else's. */
static void
name_instance(const char *node, const char *id, char name[OFFER_NAME_MAX + 1])
{
	uint8_t hash[crypto_generichash_BYTES];
	crypto_generichash_state state;
	size_t size = 0;

	crypto_generichash_init(&state, NULL, 0, sizeof hash);
	crypto_generichash_update(&state, (const uint8_t *)node, strlen(node) + 1);
	crypto_generichash_update(&state, (const uint8_t *)id, strlen(id));
	crypto_generichash_final(&state, hash, sizeof hash);
	for (const char *c = id; *c != '\0' && size < 45; c++) {
		bool is_letter =
			(*c >= '0' && *c <= '9') || ((*c | 0x20) >= 'a' && (*c | 0x20) <= 'z');

		if (is_letter || size > 0)
			name[size++] = is_letter || strchr("._-", *c) != NULL ? *c : '-';
	}
	snprintf(name + size, OFFER_NAME_MAX + 1 - size, "%s%02x%02x%02x%02x%02x%02x",
	         size > 0 ? "-" : "", hash[0], hash[1], hash[2], hash[3], hash[4], hash[5]);
}

/* What tags and the names of metadata can be (discovery.h). */
static bool
is_word(const char *text)
{
	for (const char *c = text; *c != '\0'; c++)
		if ((uint8_t)*c < ' ' || *c == 0x7f)
			return false;
	return utf8_is_valid(slice_of(text));
}

static bool
is_address(const char *text)
{
	static const char letters[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
	struct address address;
	char whole[ADDRESS_HOST_MAX + 8];

	if (text[0] == '\0' || strlen(text) > 253)
		return false;
	if (strspn(text, letters) == strlen(text))
		return true;
	snprintf(whole, sizeof whole, "[%s]:1", text);
	return address_parse(whole, &address) == SYNOD_OK && address.is_number;
}

static bool
are_texts(const cJSON *list)
{
	const cJSON *item;

	cJSON_ArrayForEach(item, list)
	{
		const char *word = item->string != NULL ? item->string : item->valuestring;

		if (!cJSON_IsString(item) || word[0] == '\0' || !is_word(word) ||
		    !utf8_is_valid(slice_of(item->valuestring)))
			return false;
	}
	return true;
}

static bool
take_lists(cJSON *record, const cJSON *json, char why[400])
{
	const cJSON *tags = cJSON_GetObjectItem(json, "Tags");
	const cJSON *meta = cJSON_GetObjectItem(json, "Meta");

	if (!are_texts(tags) || (cJSON_IsObject(tags) && tags->child != NULL))
		return wrong(why, "Tags is no list of texts, each with characters only");
	if (!are_texts(meta) || (cJSON_IsArray(meta) && meta->child != NULL))
		return wrong(why, "Meta is no object with texts, each with a name");
	if (cJSON_GetArraySize(tags) > 64 || cJSON_GetArraySize(meta) > 64)
		return wrong(why, "a service has at most 64 tags, and 64 fields of Meta");
	if (cJSON_GetArraySize(tags) > 0)
		set(record, "tags", cJSON_Duplicate(tags, true));
	if (cJSON_GetArraySize(meta) > 0)
		set(record, "metadata", cJSON_Duplicate(meta, true));
	return true;
}

static bool
take_numbers(cJSON *record, const cJSON *json, char why[400])
{
	const cJSON *port = cJSON_GetObjectItem(json, "Port");
	const cJSON *weight = cJSON_GetObjectItem(cJSON_GetObjectItem(json, "Weights"), "Passing");

	if (port != NULL && !cJSON_IsNull(port) &&
	    (!cJSON_IsNumber(port) || port->valuedouble < 0 || port->valuedouble > 65535))
		return wrong(why, "Port is no number from 1 to 65535");
	if (weight != NULL &&
	    (!cJSON_IsNumber(weight) || weight->valuedouble < 1 || weight->valuedouble > 65535))
		return wrong(why, "Weights.Passing is no number from 1 to 65535");
	if (cJSON_IsNumber(port) && port->valueint > 0)
		set(record, "port", cJSON_CreateNumber(port->valueint));
	if (weight != NULL)
		set(record, "weight", cJSON_CreateNumber(weight->valueint));
	return true;
}

cJSON *
offer_make(const cJSON *json, const char *node, const char *node_address, const char *address,
           char why[400])
{
	const char *name = offer_text(json, "Name"), *id = offer_text(json, "ID");
	const char *own_address = offer_text(json, "Address");
	char instance[OFFER_NAME_MAX + 1];
	cJSON *record = cJSON_CreateObject();

	if (name[0] == '\0')
		name = offer_text(json, "Service");
	if (id[0] == '\0')
		id = name;
	name_instance(node, id, instance);
	set(record, "address", cJSON_CreateString(own_address[0] ? own_address : address));
	set(record, "consul", cJSON_CreateObject());
	offer_set(record, "node", node);
	offer_set(record, "node_address", node_address);
	offer_set(record, "id", id);
	offer_set(record, "service", name);
	offer_set(record, "instance", instance);
	if (name[0] == '\0')
		wrong(why, "Missing service name");
	else if (naming_check_name(name) != NULL || strlen(name) > OFFER_NAME_MAX)
		wrong(why,
		      "the service name '%.80s' is none of 1 to 63 letters, digits, '.', '_' and "
		      "'-'",
		      name);
	else if (!is_address(offer_text(record, "address")))
		wrong(why, "the Address '%.100s' is no host without a port",
		      offer_text(record, "address"));
	else if (strlen(id) > 200)
		wrong(why, "the ID is longer than 200 bytes");
	else if (take_lists(record, json, why) && take_numbers(record, json, why) &&
	         take_checks(record, json, why)) {
		offer_judge(record);
		return record;
	}
	cJSON_Delete(record);
	return NULL;
}

/* ---- showing ---- */

const char *
offer_node_name(const struct offered *offered)
{
	const char *name = offer_text(own_part(offered->record), "node");

	return name[0] != '\0' ? name : offer_text(offered->record, "address");
}

const char *
offer_id(const struct offered *offered)
{
	const char *id = offer_text(own_part(offered->record), "id");

	return id[0] != '\0' ? id : offered->instance;
}

static const char *
node_address(const struct offered *offered)
{
	const char *address = offer_text(own_part(offered->record), "node_address");

	return address[0] != '\0' ? address : offer_text(offered->record, "address");
}

static void
add_indexes(cJSON *json, const struct offered *offered)
{
	cJSON_AddNumberToObject(json, "CreateIndex", (double)offered->created);
	cJSON_AddNumberToObject(json, "ModifyIndex", (double)offered->modified);
}

static cJSON *
copy_or(const cJSON *value, cJSON *otherwise)
{
	if (value == NULL)
		return otherwise;
	cJSON_Delete(otherwise);
	return cJSON_Duplicate(value, true);
}

static cJSON *
tags_of(const struct offered *offered)
{
	return copy_or(cJSON_GetObjectItemCaseSensitive(offered->record, "tags"),
	               cJSON_CreateArray());
}

/* The zone and the version are fields of their own in a record. */
static cJSON *
meta_of(const struct offered *offered)
{
	cJSON *meta = copy_or(cJSON_GetObjectItemCaseSensitive(offered->record, "metadata"),
	                      cJSON_CreateObject());

	for (size_t i = 0; i < 2; i++) {
		const char *name = i == 0 ? "zone" : "version";
		const char *text = offer_text(offered->record, name);

		if (text[0] != '\0' && !cJSON_HasObjectItem(meta, name))
			cJSON_AddStringToObject(meta, name, text);
	}
	return meta;
}

static cJSON *
weights_of(const struct offered *offered)
{
	const cJSON *weight = cJSON_GetObjectItemCaseSensitive(offered->record, "weight");
	cJSON *weights = cJSON_CreateObject();
	double number = cJSON_IsNumber(weight) ? weight->valuedouble : 100;

	cJSON_AddNumberToObject(weights, "Passing", number);
	cJSON_AddNumberToObject(weights, "Warning", number);
	return weights;
}

static double
port_of(const struct offered *offered)
{
	const cJSON *port = cJSON_GetObjectItemCaseSensitive(offered->record, "port");

	return cJSON_IsNumber(port) ? port->valuedouble : 0;
}

static cJSON *
addresses_of(const struct offered *offered)
{
	cJSON *addresses = cJSON_CreateObject();

	cJSON_AddStringToObject(addresses, "lan", node_address(offered));
	cJSON_AddStringToObject(addresses, "wan", node_address(offered));
	return addresses;
}

cJSON *
offer_node(const struct offered *offered)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddStringToObject(json, "ID", "");
	cJSON_AddStringToObject(json, "Node", offer_node_name(offered));
	cJSON_AddStringToObject(json, "Address", node_address(offered));
	cJSON_AddStringToObject(json, "Datacenter", DATACENTER);
	cJSON_AddItemToObject(json, "TaggedAddresses", addresses_of(offered));
	cJSON_AddObjectToObject(json, "Meta");
	add_indexes(json, offered);
	return json;
}

cJSON *
offer_service(const struct offered *offered)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddStringToObject(json, "ID", offer_id(offered));
	cJSON_AddStringToObject(json, "Service", offered->service);
	cJSON_AddItemToObject(json, "Tags", tags_of(offered));
	cJSON_AddStringToObject(json, "Address", offer_text(offered->record, "address"));
	cJSON_AddObjectToObject(json, "TaggedAddresses");
	cJSON_AddItemToObject(json, "Meta", meta_of(offered));
	cJSON_AddNumberToObject(json, "Port", port_of(offered));
	cJSON_AddItemToObject(json, "Weights", weights_of(offered));
	cJSON_AddFalseToObject(json, "EnableTagOverride");
	add_indexes(json, offered);
	return json;
}

static void
add_check(cJSON *checks, const struct offered *offered, const char *id, const char *name,
          const char *status, const char *notes, const char *output, const char *type)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddStringToObject(json, "Node", offer_node_name(offered));
	cJSON_AddStringToObject(json, "CheckID", id);
	cJSON_AddStringToObject(json, "Name", name);
	cJSON_AddStringToObject(json, "Status", status);
	cJSON_AddStringToObject(json, "Notes", notes);
	cJSON_AddStringToObject(json, "Output", output);
	cJSON_AddStringToObject(json, "ServiceID", offer_id(offered));
	cJSON_AddStringToObject(json, "ServiceName", offered->service);
	cJSON_AddItemToObject(json, "ServiceTags", tags_of(offered));
	cJSON_AddStringToObject(json, "Type", type);
	cJSON_AddObjectToObject(json, "Definition");
	add_indexes(json, offered);
	cJSON_AddItemToArray(checks, json);
}

/* What the library's programs say of themselves is a check, too. */
static void
add_own_check(cJSON *checks, const struct offered *offered)
{
	const char *state = offer_text(offered->record, "state");
	char id[OFFER_NAME_MAX + 10], name[OFFER_NAME_MAX + 20];

	snprintf(id, sizeof id, "service:%.63s", offered->instance);
	snprintf(name, sizeof name, "Service '%.63s' check", offered->service);
	if (strcmp(state, "draining") == 0)
		add_check(checks, offered, "_service_maintenance", "Service Maintenance Mode",
		          "critical", "", "it is draining", "maintenance");
	else
		add_check(checks, offered, id, name,
		          offered->is_out    ? "critical"
		          : state[0] == '\0' ? "passing"
		          : is_status(state) ? state
		                             : "critical",
		          "", offered->is_out ? "its program has not been heard of" : state, "ttl");
}

cJSON *
offer_checks(const struct offered *offered)
{
	const cJSON *own = own_part(offered->record);
	const char *status = offer_text(own, "status"), *id = offer_text(own, "id");
	cJSON *checks = cJSON_CreateArray();
	char text[300];

	if (own == NULL) {
		add_own_check(checks, offered);
		return checks;
	}
	if (status[0] != '\0')
		add_check(checks, offered, offer_text(own, "check_id"),
		          offer_text(own, "check_name"), offered->is_out ? "critical" : status,
		          offer_text(own, "notes"),
		          offered->is_out ? "TTL expired" : offer_text(own, "output"),
		          cJSON_HasObjectItem(own, "ttl_ms") ? "ttl" : "");
	snprintf(text, sizeof text, "_service_maintenance:%.200s", id);
	if (strcmp(offer_text(offered->record, "state"), "draining") == 0)
		add_check(checks, offered, text, "Service Maintenance Mode", "critical",
		          offer_text(own, "maintenance"), "", "maintenance");
	return checks;
}

cJSON *
offer_health(const struct offered *offered)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddItemToObject(json, "Node", offer_node(offered));
	cJSON_AddItemToObject(json, "Service", offer_service(offered));
	cJSON_AddItemToObject(json, "Checks", offer_checks(offered));
	return json;
}

cJSON *
offer_catalog(const struct offered *offered)
{
	cJSON *json = cJSON_CreateObject();

	cJSON_AddStringToObject(json, "ID", "");
	cJSON_AddStringToObject(json, "Node", offer_node_name(offered));
	cJSON_AddStringToObject(json, "Address", node_address(offered));
	cJSON_AddStringToObject(json, "Datacenter", DATACENTER);
	cJSON_AddItemToObject(json, "TaggedAddresses", addresses_of(offered));
	cJSON_AddObjectToObject(json, "NodeMeta");
	cJSON_AddStringToObject(json, "ServiceKind", "");
	cJSON_AddStringToObject(json, "ServiceID", offer_id(offered));
	cJSON_AddStringToObject(json, "ServiceName", offered->service);
	cJSON_AddItemToObject(json, "ServiceTags", tags_of(offered));
	cJSON_AddStringToObject(json, "ServiceAddress", offer_text(offered->record, "address"));
	cJSON_AddObjectToObject(json, "ServiceTaggedAddresses");
	cJSON_AddItemToObject(json, "ServiceWeights", weights_of(offered));
	cJSON_AddItemToObject(json, "ServiceMeta", meta_of(offered));
	cJSON_AddNumberToObject(json, "ServicePort", port_of(offered));
	cJSON_AddFalseToObject(json, "ServiceEnableTagOverride");
	add_indexes(json, offered);
	return json;
}
