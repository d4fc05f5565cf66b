/*
 * JSON as it is written: keys and values, one after the other, into a buffer.
 *
 * The names of fields are those of `synod --json`.  Texts that are not UTF-8, as
 * data may be, are written in base64 beside their key.
 */
#ifndef SERVER_GATEWAY_HTTP_DOCUMENT_H
#define SERVER_GATEWAY_HTTP_DOCUMENT_H

#include <stdbool.h>

#include "client/synod.h"
#include "shared/base/buffer.h"

/* All zero at the beginning. */
struct document {
	struct buffer text;
	bool has_before; /* the next element follows another */
};

void document_fini(struct document *document);
struct slice document_slice(const struct document *document);

/* KEY is NULL inside an array, and for the whole. */
void document_open(struct document *document, const char *key, char bracket); /* '{' or '[' */
void document_close(struct document *document, char bracket);                 /* '}' or ']' */
void document_number(struct document *document, const char *key, uint64_t number);
void document_truth(struct document *document, const char *key, bool truth);
void document_text(struct document *document, const char *key, const char *text); /* NULL: null */

/* KEY: the data as a text, null when it is absent; else, and if it is no text, KEY_base64. */
void document_data(struct document *document, const char *key, const void *data, size_t size);

/* "stat": {...}, unless the node has none. */
void document_stat(struct document *document, const struct synod_node *node);

/* The fields of a change. */
void document_change(struct document *document, const struct synod_change *change);

#endif
