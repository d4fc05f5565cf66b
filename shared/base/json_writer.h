/*
 * A streaming JSON writer (RFC 8259): values are appended to a buffer in order.
 *
 * KEY is the member's name inside an object, and NULL inside an array or at the top level.  When
 * memory runs out, `text.failed` is set and later calls do nothing.
 */
#ifndef SHARED_BASE_JSON_WRITER_H
#define SHARED_BASE_JSON_WRITER_H

#include <stdbool.h>
#include <stdint.h>

#include "shared/base/buffer.h"

/* A zeroed writer is empty. */
struct json_writer {
	struct buffer text;
	bool needs_comma;
	/* For terminals and log files: also escape C1 controls and invisible characters. */
	bool escapes_invisible;
	/* For json_data(): data that contains a NUL byte is binary too, as synod(1) documents. */
	bool treats_nul_as_binary;
};

void json_fini(struct json_writer *json);

/* The text so far.  Aborts if memory ran out; the client library checks `text.failed` first. */
struct slice json_slice(const struct json_writer *json);

void json_open(struct json_writer *json, const char *key, char bracket); /* '{' or '[' */
void json_close(struct json_writer *json, char bracket);                 /* '}' or ']' */

void json_number(struct json_writer *json, const char *key, uint64_t number);
void json_bool(struct json_writer *json, const char *key, bool value);

/* Write NUMBER with three decimals, or null if it is not finite. */
void json_real(struct json_writer *json, const char *key, double number);

/* Write a string, or null if TEXT is NULL.  Each byte that is not valid UTF-8 becomes U+FFFD. */
void json_string(struct json_writer *json, const char *key, const char *text);
void json_string_slice(struct json_writer *json, const char *key, struct slice text);

/* Write VALUE, which is already JSON, unchanged. */
void json_raw(struct json_writer *json, const char *key, struct slice value);

#endif
