/* Writes the fields of a row in the order of their table. */
#include "server/gateway/consul/catalog/json.h"

/* Where the values of a field go. */
struct output {
	struct json_writer *json;
	struct consul_row *row;
	const struct filter_field *field;
};

static bool write_value(void *context, const char *key, const struct field_value *value);

static void
write_object(const struct output *output, const char *key)
{
	struct output member = {output->json, output->row, output->field->fields};

	json_open(output->json, key, '{');
	for (; member.field->name != NULL; member.field++) {
		const struct field_value value =
			consul_row_value(&member.row->source, member.field->id);

		write_value(&member, member.field->name, &value);
	}
	json_close(output->json, '}');
}

static bool
write_value(void *context, const char *key, const struct field_value *value)
{
	struct output *output = context;
	struct json_writer *json = output->json;
	bool is_list = output->field->type == FILTER_LIST;

	switch (value->kind) {
	case VALUE_OMITTED:
	case VALUE_PARSED: break;
	case VALUE_NULL: json_string(json, key, NULL); break;
	case VALUE_TEXT: json_string(json, key, value->text); break;
	case VALUE_NUMBER: json_number(json, key, value->number); break;
	case VALUE_BOOLEAN: json_bool(json, key, value->number != 0); break;
	case VALUE_JSON: json_raw(json, key, slice_of(value->text)); break;
	case VALUE_OBJECT: write_object(output, key); break;
	case VALUE_ITEMS:
		json_open(json, key, is_list ? '[' : '{');
		value->each(&output->row->source, write_value, output);
		json_close(json, is_list ? ']' : '}');
		break;
	}
	return true;
}

void
consul_write_row(struct json_writer *json, const char *key, struct consul_row row)
{
	const struct filter_field object = {.fields = filter_fields_of(row.subject)};

	write_object(&(struct output){json, &row, &object}, key);
	buffer_fini(&row.text);
}

void
consul_write_node_meta(struct json_writer *json, const char *key, const struct consul_node *node)
{
	const struct filter_field map = {.type = FILTER_MAP};
	struct consul_row row = {.subject = FILTER_NODE, .node = *node};
	const struct field_value value = consul_row_value(&row.source, FIELD_NODE_META);

	write_value(&(struct output){json, &row, &map}, key, &value);
}

void
consul_write_node(struct json_writer *json, const char *key, const struct consul_node *node,
                  const char *datacenter)
{
	consul_write_row(json, key,
	                 (struct consul_row){
				 .subject = FILTER_NODE, .node = *node, .datacenter = datacenter});
}

void
consul_write_service(struct json_writer *json, const char *key,
                     const struct catalog_instance *instance, bool is_agent_form)
{
	consul_write_row(json, key,
	                 (struct consul_row){.subject = FILTER_SERVICE,
	                                     .instance = instance,
	                                     .is_agent_form = is_agent_form});
}

void
consul_write_check(struct json_writer *json, const char *key, const struct catalog_check *check,
                   bool is_agent_form)
{
	consul_write_row(json, key,
	                 (struct consul_row){.subject = FILTER_CHECK,
	                                     .check = check,
	                                     .is_agent_form = is_agent_form});
}
