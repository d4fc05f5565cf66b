/*
 * The fields of Consul's objects, for both the filter and the writer of responses.
 *
 * A table gives the name, the type and the place of each field.  A source gives its value for one
 * entry, so a filter computes only what it selects.
 */
#ifndef SERVER_GATEWAY_CONSUL_FILTER_FIELDS_H
#define SERVER_GATEWAY_CONSUL_FILTER_FIELDS_H

#include "server/gateway/consul/filter/filter.h"

enum filter_type {
	FILTER_STRING,
	FILTER_NUMBER,
	FILTER_BOOLEAN,
	FILTER_OBJECT,
	FILTER_LIST,   /* of strings, or of objects with `fields` */
	FILTER_MAP,    /* likewise, with keys that users choose */
	FILTER_HIDDEN, /* a filter cannot select it */
};

/* Each group keeps its first member. */
enum field_id {
	FIELD_OMITTED, /* or a part of another field's JSON text */
	FIELD_NESTED,  /* an object whose fields come from the same source */
	FIELD_DATACENTER,
	FIELD_CHECKS,

	FIELD_NODE_ID,
	FIELD_NODE_NAME,
	FIELD_NODE_ADDRESS,
	FIELD_NODE_ADDRESSES,
	FIELD_NODE_META,
	FIELD_NODE_CREATED,
	FIELD_NODE_MODIFIED,

	FIELD_SERVICE_KIND,
	FIELD_SERVICE_ID,
	FIELD_SERVICE_NAME,
	FIELD_SERVICE_TAGS,
	FIELD_SERVICE_ADDRESS,
	FIELD_SERVICE_ADDRESSES,
	FIELD_SERVICE_META,
	FIELD_SERVICE_PORT,
	FIELD_SERVICE_PASSING_WEIGHT,
	FIELD_SERVICE_WARNING_WEIGHT,
	FIELD_SERVICE_TAG_OVERRIDE,
	FIELD_SERVICE_PROXY,
	FIELD_SERVICE_CONNECT,
	FIELD_SERVICE_CREATED,
	FIELD_SERVICE_MODIFIED,

	FIELD_CHECK_NODE,
	FIELD_CHECK_ID,
	FIELD_CHECK_NAME,
	FIELD_CHECK_STATUS,
	FIELD_CHECK_NOTES,
	FIELD_CHECK_OUTPUT,
	FIELD_CHECK_SERVICE_ID,
	FIELD_CHECK_SERVICE_NAME,
	FIELD_CHECK_SERVICE_TAGS,
	FIELD_CHECK_TYPE,
	FIELD_CHECK_DEFINITION,
	FIELD_CHECK_CREATED,
	FIELD_CHECK_MODIFIED,
};

struct filter_field {
	const char *name; /* NULL ends a list of fields */
	enum filter_type type;
	enum field_id id;
	const struct filter_field *fields;
};

/* Return the fields of SUBJECT, in the order of a response. */
const struct filter_field *filter_fields_of(enum filter_subject subject);

struct field_value;

/* KEY is NULL in a list.  Return false to stop. */
typedef bool field_visitor(void *context, const char *key, const struct field_value *item);
/* Visit the items of a list or a map, until VISIT stops. */
typedef void field_iterator(struct field_source *source, field_visitor *visit, void *context);

struct field_value {
	enum {
		VALUE_OMITTED,
		VALUE_NULL,
		VALUE_TEXT,
		VALUE_NUMBER,
		VALUE_BOOLEAN,
		VALUE_OBJECT, /* the source has its fields */
		VALUE_ITEMS,
		VALUE_JSON,   /* `text` is JSON */
		VALUE_PARSED, /* only within the filter */
	} kind;
	union {
		const char *text;
		uint64_t number;
		field_iterator *each;
		const struct cJSON *parsed;
	};
};

struct field_source {
	/* A text is valid until the next call. */
	struct field_value (*get)(struct field_source *source, enum field_id id);
};

#endif
