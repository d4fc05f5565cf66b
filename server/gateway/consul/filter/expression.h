/* A compiled filter, and the types of the fields that it can select. */
#ifndef SERVER_GATEWAY_CONSUL_FILTER_EXPRESSION_H
#define SERVER_GATEWAY_CONSUL_FILTER_EXPRESSION_H

#include "server/gateway/consul/filter/filter.h"

#define SELECTOR_DEPTH_MAX 8

enum filter_type {
	FILTER_STRING,
	FILTER_NUMBER,
	FILTER_BOOLEAN,
	FILTER_OBJECT,
	FILTER_LIST, /* of strings, or of objects with `fields` */
	FILTER_MAP,  /* likewise, with keys that users choose */
};

struct filter_field {
	const char *name; /* NULL ends a list of fields */
	enum filter_type type;
	const struct filter_field *fields;
};

enum filter_operator {
	FILTER_OR,
	FILTER_AND,
	FILTER_EQUAL,
	FILTER_IN,
	FILTER_EMPTY,
	FILTER_MATCHES,
};

struct filter_step {
	char *name;
	bool is_in_list; /* it applies to each element of the previous step's value */
	bool is_key;     /* of a map */
};

struct filter_expression {
	enum filter_operator kind;
	bool is_negated;                    /* by "not" in front of it */
	struct filter_expression *next;     /* among the operands of its parent */
	struct filter_expression *operands; /* of "and" and "or" */

	struct filter_step steps[SELECTOR_DEPTH_MAX];
	unsigned step_count;
	enum filter_type type;
	bool is_inverse; /* "!=", "not in" and so on; this differs from "not" for a list */
	char *value;
	double number; /* the value as a number or a boolean */
	struct pattern *pattern;
};

struct consul_filter {
	struct filter_expression *root;
	bool is_slow;
};

/* Return the fields of SUBJECT (fields.c). */
const struct filter_field *filter_fields_of(enum filter_subject subject);

#endif
