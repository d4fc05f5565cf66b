/*
 * Parses version 1 of HCL, in which Consul's files are written, and JSON, into one kind of tree.
 *
 *     file   = { entry } | object
 *     entry  = key "=" value | key { key } object
 *     value  = string | heredoc | number | "true" | "false" | "null" | list | object
 *     object = "{" { entry [ "," ] } "}"
 *     list   = "[" [ value { "," value } [ "," ] ] "]"
 *
 * `a "b" { ... }` is short for `a { b { ... } }`.  A file that is one object is JSON: its entries
 * have a colon and need their commas, and "${" is ordinary text.  Both allow comments and a final
 * comma. JSON does not go through cJSON, because errors need the line of each value.
 */
#ifndef SERVER_AGENT_CONFIG_HCL_H
#define SERVER_AGENT_CONFIG_HCL_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define HCL_DEPTH_MAX 32

enum hcl_type {
	HCL_NULL,
	HCL_BOOL,
	HCL_NUMBER,
	HCL_STRING,
	HCL_LIST,
	HCL_OBJECT
};

struct hcl_value {
	enum hcl_type type;
	unsigned line;
	char *key;     /* in an object, where it may repeat */
	char *text;    /* valid UTF-8 */
	double number; /* or 1 for true */
	struct hcl_value *first, *next;
};

struct hcl_error {
	unsigned line;    /* 0: the whole file */
	const char *text; /* static: it never quotes the file, which may hold tokens */
};

/* Return the object that the CONTENTS of a file describe, or NULL after setting ERROR. */
struct hcl_value *hcl_parse(struct slice contents, bool must_be_json, struct hcl_error *error);

void hcl_free(struct hcl_value *value);

#endif
