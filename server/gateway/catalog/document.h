/*
 * Sends a JSON response that is made from the entries of one view.
 *
 * A small document is written on the HTTP server's thread.  A large one is written by the index's
 * worker, a few milliseconds at a time and in turns with the others.  Beyond 8 MiB it is sent in
 * chunks, each written when the client has read the previous one, so its size is not limited.
 */
#ifndef SERVER_GATEWAY_CATALOG_DOCUMENT_H
#define SERVER_GATEWAY_CATALOG_DOCUMENT_H

#include "server/gateway/catalog/view.h"
#include "server/gateway/http/exchange.h"

struct catalog_document;

/* These run on either thread, so they must not use the exchange. */
struct catalog_document_type {
	/* Call catalog_document_add() for each row, and stop if that returns false.  It is then
	 * called again, on the worker. */
	void (*collect)(struct catalog_document *document);
	int (*compare)(const void *a,
	               const void *b); /* of pointers to rows; NULL: keep the order */
	/* Write what precedes the rows, a row or nothing, and what follows them. */
	void (*begin)(const struct catalog_document *document, struct json_writer *json);
	void (*write)(const struct catalog_document *document, const void *row,
	              struct json_writer *json);
	void (*end)(const struct catalog_document *document, struct json_writer *json);
	void (*free)(struct catalog_document *document);
	/* Optional, for a test that can be slow: drop the rows that fail it, a few at a time.  Then
	 * `regroup` may replace the rows that are left. */
	bool (*accepts)(const struct catalog_document *document, const void *row);
	void (*regroup)(struct catalog_document *document);
	const char *content_type; /* NULL: JSON.  Other formats use only the writer's text. */
};

/* The first member of a route's own structure.  Set the first three fields, and zero the rest. */
struct catalog_document {
	const struct catalog_document_type *type;
	const struct catalog_view *view;
	bool is_slow; /* even one row can take too long for the HTTP server's thread */

	const void **rows;
	size_t count, capacity;
	size_t tested, accepted;
	bool is_final; /* the rows no longer change */
	size_t budget; /* of entries that may still be examined */
	bool is_over_budget;
	size_t counted; /* the charge for the rows: shared/net/budget.h */
	atomic_uint references;
};

/* Add ROW.  If it is NULL, only count an entry that was examined. */
bool catalog_document_add(struct catalog_document *document, const void *row);

/* Return true if COUNT more entries may be examined. */
bool catalog_document_afford(struct catalog_document *document, size_t count);

/* The `end` of a document that is an object, with the array of rows as its last member. */
void catalog_document_end_list(const struct catalog_document *document, struct json_writer *json);

/* Respond to EXCHANGE and its followers with the status 200.  This retains the view, and frees
 * DOCUMENT in the end. */
void catalog_document_send(struct exchange *exchange, struct catalog_document *document);

#endif
