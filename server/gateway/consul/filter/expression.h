/* A compiled filter. */
#ifndef SERVER_GATEWAY_CONSUL_FILTER_EXPRESSION_H
#define SERVER_GATEWAY_CONSUL_FILTER_EXPRESSION_H

#include "server/gateway/consul/filter/fields.h"

#define SELECTOR_DEPTH_MAX 8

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
	bool is_in_list;  /* it applies to each element of the previous step's value */
	bool is_key;      /* of a map */
	enum field_id id; /* unless it is a key */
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

#endif
