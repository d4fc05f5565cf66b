/* The table of the "consul" object: round trips, unknown members, and the order of keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "client/record/consul_record.h"
#include "client/record/json_access.h"
#include "client/record/record.h"

/* The texts have ' for ". */
#define EVERY_FIELD                                                                                \
	"{'address':'u://a','node':'n','node_address':'10.0.0.1','id':'i','service':'s',"          \
	"'instance':'i-1','format':2,'host':'h','node_id':'d','catalog':true,"                     \
	"'address_omitted':true,'tags':[''],'more_tags':['m'],'tagged_addresses':{'wan':'w'},"     \
	"'weight_warning':0,'enable_tag_override':true,'definitions':{'c':{'TCP':'t'}},"           \
	"'agent_checks':{'c':{'kind':'tcp','sequence':7}},'check_hosts':{'c':'ch'},"               \
	"'former_nodes':{'c':'f'},'machine':'m b','addresses':['10.0.0.2'],'check_id':'ci',"       \
	"'check_name':'cn','notes':'no','status':'passing','output':'o','ttl_ms':5,"               \
	"'forget_ms':6,'maintenance':''}"
#define RECORD(consul) "{'big':12345678901234567890,'consul':" consul ",'state':'passing'}\n"

static struct instance_record *record;

static const char *
quoted(const char *text)
{
	static char copy[2048];

	snprintf(copy, sizeof copy, "%s", text);
	for (char *at = strchr(copy, '\''); at != NULL; at = strchr(at, '\''))
		*at = '"';
	return copy;
}

static int
free_record(void **state)
{
	(void)state;
	instance_record_free(record);
	return 0;
}

static void
load(const char *text)
{
	instance_record_free(record);
	record = instance_record_new(1);
	assert_int_equal(instance_record_decode(record, slice_of(quoted(text)), NULL), SYNOD_OK);
}

static void
assert_stored(const char *expected)
{
	struct buffer text = BUFFER_EMPTY;

	assert_int_equal(instance_record_encode(record, &text, NULL), SYNOD_OK);
	buffer_append(&text, "", 1);
	assert_string_equal((const char *)text.bytes, quoted(expected));
	buffer_fini(&text);
}

/* Also frees JSON. */
static void
assert_json(cJSON *json, const char *expected)
{
	char *text = cJSON_PrintUnformatted(json);

	assert_string_equal(text, quoted(expected));
	cJSON_free(text);
	cJSON_Delete(json);
}

static void
every_field_survives_a_round_trip_in_the_released_order(void **state)
{
	(void)state;
	load(RECORD(EVERY_FIELD));
	assert_int_equal(cJSON_GetArraySize(record->consul.object), CONSUL_FIELD_COUNT);
	assert_json(consul_fields_encode(&record->consul), EVERY_FIELD);
	assert_json(consul_fields_encode(&(struct consul_fields){0}), "{}");
}

static void
members_are_found_in_any_order_and_the_first_counts(void **state)
{
	(void)state;
	load(RECORD("{'maintenance':'m','x':1,'host':'h','Node':'N','node':'n','host':'2',"
	            "'address':'a'}"));
	assert_json(consul_fields_encode(&record->consul),
	            "{'address':'a','node':'n','host':'h','maintenance':'m'}");
}

static void
a_value_of_another_type_reads_as_absent_and_stays(void **state)
{
	struct consul_fields consul;

	(void)state;
	load(RECORD("{'node':5,'catalog':1,'format':'2','check_hosts':['c'],'id':null}"));
	consul = record->consul;
	assert_null(consul.node);
	assert_null(consul.id);
	assert_false(consul.catalog);
	assert_true(consul.format.is_set);
	assert_null(consul_fields_of_check(&consul, "c").host);
	consul.host = "h";
	consul_record_update(record, &consul);
	assert_stored(RECORD(
		"{'node':5,'catalog':1,'format':'2','check_hosts':['c'],'id':null,'host':'h'}"));
}

static void
an_edit_keeps_unknown_members_and_their_order(void **state)
{
	struct consul_fields consul;

	(void)state;
	load(RECORD("{'z':[1],'host':'h','catalog':true,'y':{},'format':1,'node':'n'}"));
	consul = record->consul;
	consul.host = "new";
	consul.catalog = false;
	consul.format.value = 2;
	consul.machine = "m";
	consul.id = "";
	consul_record_update(record, &consul);
	assert_stored(RECORD(
		"{'z':[1],'host':'new','y':{},'format':2,'node':'n','id':'','machine':'m'}"));
	assert_string_equal(record->consul.machine, "m");
	assert_false(record->consul.catalog);
}

static void
an_object_without_an_edit_keeps_its_bytes(void **state)
{
	(void)state;
	load("\xef\xbb\xbf" RECORD("{ 'node' : '\\u006e', 'x': 1.50 }"));
	assert_string_equal(record->consul.node, "n");
	assert_stored(RECORD("{ 'node' : '\\u006e', 'x': 1.50 }"));
}

static void
a_record_without_the_object_does_not_get_one_from_an_edit(void **state)
{
	(void)state;
	load(RECORD("[]"));
	assert_null(record->consul.object);
	consul_record_update(record, &(struct consul_fields){.node = "n"});
	consul_record_set_agent_check(record, "c", "tcp", 0);
	assert_stored(RECORD("[]"));
}

static void
the_table_of_a_check_exists_only_while_it_has_entries(void **state)
{
	(void)state;
	load(RECORD("{'former_nodes':7,'agent_checks':{'a':{'x':1,'kind':'tcp'}}}"));
	consul_record_set_entry(record, CONSUL_FIELD_check_hosts, "a", cJSON_CreateString("h"));
	consul_record_set_entry(record, CONSUL_FIELD_former_nodes, "a", cJSON_CreateString("f"));
	consul_record_set_agent_check(record, "a", NULL, 9);
	consul_record_set_agent_check(record, "a", "http", 0);
	assert_stored(RECORD("{'former_nodes':{'a':'f'},'agent_checks':{'a':{'x':1,'kind':'http',"
	                     "'sequence':9}},'check_hosts':{'a':'h'}}"));
	assert_true(consul_fields_of_check(&record->consul, "a").sequence == 9);
	assert_string_equal(consul_fields_of_check(&record->consul, "a").former_node, "f");
	assert_false(consul_fields_of_check(&record->consul, "b").is_run_by_agent);
	consul_record_set_entry(record, CONSUL_FIELD_agent_checks, "a", NULL);
	consul_record_set_entry(record, CONSUL_FIELD_check_hosts, "b", NULL);
	consul_record_set_entry(record, CONSUL_FIELD_definitions, "a", NULL);
	assert_stored(RECORD("{'former_nodes':{'a':'f'},'check_hosts':{'a':'h'}}"));
}

static void
a_node_inherits_the_kept_fields_in_their_stored_order(void **state)
{
	cJSON *object = cJSON_CreateObject();

	(void)state;
	load(RECORD("{'machine':'m','x':1,'node_id':'d','host':'h','definitions':{}}"));
	assert_true(consul_fields_inherit(object, &record->consul, true));
	assert_json(object, "{'machine':'m','host':'h','definitions':{}}");
	object = cJSON_CreateObject();
	load(RECORD(EVERY_FIELD));
	assert_true(consul_fields_inherit(object, &record->consul, false));
	assert_json(object,
	            "{'definitions':{'c':{'TCP':'t'}},"
	            "'agent_checks':{'c':{'kind':'tcp','sequence':7}},'check_hosts':{'c':'ch'},"
	            "'former_nodes':{'c':'f'},'machine':'m b','addresses':['10.0.0.2']}");
}

static void
a_registration_replaces_the_object_in_its_position(void **state)
{
	const struct consul_fields consul = {.node = "new"};
	const char *old;

	(void)state;
	load("{'consul':{'node':'old','x':1},'other':1}");
	old = record->consul.node;
	assert_int_equal(consul_record_register(record, cJSON_Parse("{\"address\":\"a\"}"),
	                                        consul_fields_encode(&consul), NULL),
	                 SYNOD_OK);
	assert_stored("{'consul':{'node':'new'},'other':1,'address':'a','state':'passing'}\n");
	assert_string_equal(record->consul.node, "new");
	assert_string_equal(record->address, "a");
	assert_string_equal(old, "old");
}

static void
the_decoder_has_the_fields_of_valid_and_rejected_records(void **state)
{
	static const char *const texts[] = {
		"{'address':'a','port':1,'consul':{'id':'i'}}",
		"{'consul':{'id':'i'}}",
		"{'port':'none','consul':{'id':'i'}}",
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
		struct decoded_record decoded;

		assert_true(record_decode("i", slice_of(quoted(texts[i])), &decoded));
		assert_int_equal(decoded.is_valid, i == 0);
		assert_int_equal(decoded.is_well_formed, i < 2);
		assert_string_equal(decoded.consul.id, "i");
		decoded_record_fini(&decoded);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_field_survives_a_round_trip_in_the_released_order),
		cmocka_unit_test(members_are_found_in_any_order_and_the_first_counts),
		cmocka_unit_test(a_value_of_another_type_reads_as_absent_and_stays),
		cmocka_unit_test(an_edit_keeps_unknown_members_and_their_order),
		cmocka_unit_test(an_object_without_an_edit_keeps_its_bytes),
		cmocka_unit_test(a_record_without_the_object_does_not_get_one_from_an_edit),
		cmocka_unit_test(the_table_of_a_check_exists_only_while_it_has_entries),
		cmocka_unit_test(a_node_inherits_the_kept_fields_in_their_stored_order),
		cmocka_unit_test(a_registration_replaces_the_object_in_its_position),
		cmocka_unit_test(the_decoder_has_the_fields_of_valid_and_rejected_records),
	};

	return cmocka_run_group_tests(tests, NULL, free_record);
}
