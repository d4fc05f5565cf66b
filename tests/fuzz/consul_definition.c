/* Fuzzes the parser of Consul's service, check and node definitions, and the records that it makes.
 */
/* test: subject=consul */
#include "client/record/record.h"
#include "server/gateway/consul/agent/record.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

static const struct service_placement placement = {.node = "a",
                                                   .node_address = "10.0.0.1",
                                                   .instance = "one",
                                                   .default_address = "10.0.0.2",
                                                   .host = "10.0.0.2",
                                                   .replaces_checks = true};

/* Register SERVICE over the record OLD, which may be empty, and append the result to TEXT. */
static int
register_over(struct slice old, const struct consul_service *service,
              const struct consul_checks *checks, struct buffer *text)
{
	struct instance_record *record = instance_record_new(1);
	char why[INSTANCE_WHY_SIZE];
	int error;

	CHECK(record != NULL);
	if (old.size > 0)
		CHECK(instance_record_decode(record, old, why) == SYNOD_OK);
	error = agent_record_register(record, service, checks, &placement, why);
	if (error == SYNOD_OK)
		error = instance_record_encode(record, text, why);
	instance_record_free(record);
	return error;
}

/* An accepted service yields a record that other clients can read, and that a second registration
 * leaves unchanged. */
static void
check_service(const struct consul_service *service, const struct consul_checks *checks)
{
	struct buffer first = BUFFER_EMPTY, second = BUFFER_EMPTY;
	int error = register_over(slice_of(""), service, checks, &first);
	struct decoded_record decoded = {0};

	CHECK(error == SYNOD_OK || error == SYNOD_TOO_LARGE || error == SYNOD_BAD_ARGUMENT);
	if (error == SYNOD_OK) {
		CHECK(record_decode("one", buffer_slice(&first), &decoded));
		CHECK(decoded.is_well_formed);
		CHECK(decoded.is_valid || service->port == 0 ||
		      !record_address_is_valid(decoded.record->instance.address));
		CHECK(register_over(buffer_slice(&first), service, checks, &second) == SYNOD_OK);
		CHECK(slice_equal(buffer_slice(&first), buffer_slice(&second)));
	}
	decoded_record_fini(&decoded);
	buffer_fini(&first);
	buffer_fini(&second);
}

static void
check_upgrade(struct slice text)
{
	struct instance_record *record = instance_record_new(1);
	struct buffer upgraded = BUFFER_EMPTY;
	char why[INSTANCE_WHY_SIZE];

	CHECK(record != NULL);
	if (instance_record_decode(record, text, why) == SYNOD_OK &&
	    agent_record_upgrade(record, false, why) == SYNOD_OK)
		instance_record_encode(record, &upgraded, why);
	buffer_fini(&upgraded);
	instance_record_free(record);
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	char why[JSON_WHY_SIZE];
	cJSON *json = json_read((struct slice){bytes, size}, why);
	struct consul_checks checks = {0};
	struct definition_error error;
	struct consul_service service;
	struct node_definition node;

	if (consul_parse_service(json, &service, &checks, &error))
		check_service(&service, &checks);
	consul_checks_fini(&checks);
	CHECK(consul_parse_check(json, &checks, &error) == (error.status == 0));
	consul_checks_fini(&checks);
	CHECK(consul_parse_catalog(json, &node, &service, &checks, &error) == (error.status == 0));
	consul_checks_fini(&checks);
	cJSON_Delete(json);
	check_upgrade((struct slice){bytes, size});
	return 0;
}
