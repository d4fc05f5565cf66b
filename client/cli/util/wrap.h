/* Fits help into a terminal. */
#ifndef CLIENT_CLI_WRAP_H
#define CLIENT_CLI_WRAP_H

#include <stddef.h>
#include <stdio.h>

/* Print TEXT, of plain ASCII, as it is if WIDTH is enough.  Else break its lines between words:
 * what is explained in a column goes on in it, and paragraphs are filled anew. */
void wrap_print(FILE *out, const char *text, size_t width);

#endif
