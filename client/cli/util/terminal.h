/* A terminal that a command fills for as long as it runs, and leaves as it was. */
#ifndef CLIENT_CLI_TERMINAL_H
#define CLIENT_CLI_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

/* Whether standard input and standard output are one that can be filled. */
bool terminal_is_there(void);

/* Before synod_open(): signals are ours from now on.  The terminal is as it was until something is
 * shown, and again after terminal_end(). */
void terminal_begin(void);
void terminal_end(void);

/* Show TEXT, whose lines end with "\n", in the place of what was there.  What is too wide is cut.
 */
void terminal_show(const char *text);

unsigned terminal_rows(void);

/* Of what OUT writes to; SIZE_MAX if that is no terminal, or does not say. */
size_t terminal_columns(FILE *out);

/* Wait for a key, at most WAIT_MS.  True: somebody wants to end this, by a key or a signal. */
bool terminal_is_over(unsigned wait_ms);

#endif
