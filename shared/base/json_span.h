/*
 * Finds and replaces values in JSON text without parsing it.
 *
 * A span is the text of one value, with its quotes or brackets.  Any bytes are safe input; only the
 * nesting and the separators are checked, and names are compared without resolving escapes.  The
 * state machine uses these functions, so their results must never change.
 */
#ifndef SHARED_BASE_JSON_SPAN_H
#define SHARED_BASE_JSON_SPAN_H

#include <stdbool.h>

#include "shared/base/buffer.h"

/* The members of an object, or the elements of an array. */
struct json_items {
	struct slice name, value; /* of the current one; the name has no quotes */
	bool is_malformed;

	/* Private. */
	struct slice rest;
	bool is_object;
};

/* OPEN is '{' or '['.  If SPAN is another kind of value, the result is malformed and empty. */
struct json_items json_items_of(struct slice span, char open);

/* Advance to the next item.  Returns false at the end, or if the text is malformed. */
bool json_items_next(struct json_items *items);

/* Return true if SPAN is a whole object. */
bool json_span_is_object(struct slice span);

/* Return the first member of OBJECT called NAME; absent if there is none, or if it is null. */
struct slice json_span_member(struct slice object, const char *name);

/* Return the content of that member if it is a string, and otherwise an absent slice. */
struct slice json_span_string(struct slice object, const char *name);

/* Return true if that content is TEXT. */
bool json_span_has(struct slice object, const char *name, const char *text);

struct json_change {
	const char *name;
	struct slice value; /* JSON text; absent: remove the member */
};

/* Append OBJECT to OUT without the members that CHANGES name, followed by their new values. */
void json_span_change(struct buffer *out, struct slice object, const struct json_change *changes,
                      size_t count);

#endif
