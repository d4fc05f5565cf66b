/* Messages of who has more to do than to wait until somebody reads them. */
#ifndef CLIENT_CLI_OUTLET_H
#define CLIENT_CLI_OUTLET_H

#include <stdbool.h>

/*
 * From now on what is printed on standard output and standard error is written by a thread.  A
 * pager that is stopped, a full pipe or a terminal that is held (Ctrl-S) then stops the messages,
 * and nothing else; what is too much to be kept is left out, and counted.  At the program's end the
 * last ones get a moment.
 */
void outlet_begin(void);

/* Whether standard output is a pipe whose reader has gone, as `head -1` does: who waits for news
 * would otherwise notice it with the next ones only. */
bool outlet_is_broken(void);

#endif
