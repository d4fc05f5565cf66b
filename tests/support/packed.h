/*
 * MessagePack as text, so that recorded bytes can be read in a test:
 *
 *     95 01 '/a' c0      bytes in hexadecimal, and texts in quotes for theirs
 *     01*32              a byte 32 times
 *
 * What stands there are all bytes, the headers of texts and arrays too.
 */
#ifndef TESTS_SUPPORT_PACKED_H
#define TESTS_SUPPORT_PACKED_H

#include "shared/protocol/pack.h"

/* Append the bytes that TEXT means; the process ends if it means none. */
void packed_parse(struct buffer *out, const char *text);

/* Append BYTES, which are packed elements or anything else, as text. */
void packed_print(struct buffer *out, struct slice bytes);

#endif
