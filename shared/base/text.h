/*
 * Files that people wrote, as the rest of the program reads them.
 *
 * Editors on Windows put a byte order mark, which nobody sees, in front of
 * UTF-8, or save UTF-16; a shell there writes UTF-16 for every ">".  Whoever reads
 * settings or commands from a file turns its bytes into text here first.
 */
#ifndef SHARED_TEXT_H
#define SHARED_TEXT_H

#include <stdbool.h>

#include "shared/base/buffer.h"

/*
 * Append BYTES, a whole file, to TEXT: without a byte order mark, UTF-16 (marked, or plain from its
 * first two letters) as UTF-8, all else as it is.  TEXT grows by at most one and a half times the
 * size of BYTES.  Returns SYNOD_OK; SYNOD_BAD_ARGUMENT when UTF-16 is broken, with *LINE, from 1,
 * where; or SYNOD_NO_MEMORY.
 */
int text_decode(struct slice bytes, struct buffer *text, unsigned *line);

/* Append the code point C as UTF-8. */
void text_append_character(struct buffer *text, uint32_t c);

/* Return true if the lines of TEXT end in a bare CR, as on classic Mac OS: there is a CR, and no LF
 * before the white space at the end. */
bool text_has_cr_line_ends(struct slice text);

/* Return true if a CR in LINE is followed by more than white space.  In a file with LF line ends,
 * editors disagree on whether a new line begins there. */
bool text_has_inner_cr(struct slice line);

/* Overwrite and free an allocated string that may be a secret.  TEXT may be NULL. */
void text_erase(const char *text);

/* U+00A0 looks like a blank, and comes with text that was copied from a web page. */
#define TEXT_NO_BREAK_SPACE  "\xc2\xa0"

#define TEXT_MIXED_LINE_ENDS "the file mixes CR and LF line endings: save it with LF or CRLF only"

#endif
