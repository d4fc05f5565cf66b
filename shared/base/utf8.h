/* Validation of UTF-8 (RFC 3629), and what its characters do to a reader. */
#ifndef SHARED_UTF8_H
#define SHARED_UTF8_H

#include <stdbool.h>

#include "shared/base/buffer.h"

/* True if TEXT is well formed: no overlong forms, no surrogates, nothing above U+10FFFF. */
bool utf8_is_valid(struct slice text);

/* Size of the well-formed character at the start of TEXT, and its code point; 0: there is none. */
size_t utf8_character(struct slice text, uint32_t *code);

/* What a terminal acts on: C0, DEL and C1. */
bool utf8_is_control(uint32_t code);

/*
 * What deceives who reads it: characters that show nothing (Unicode's
 * Default_Ignorable_Code_Point), among them those that reverse the text around them, and separators
 * of lines.  BEFORE, the character in front of it (0: none), may need it to look right: emoji and
 * the scripts from Arabic on have joiners and variation selectors.
 */
bool utf8_is_hidden(uint32_t code, uint32_t before);

#endif
