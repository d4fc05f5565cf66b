/* Raises the ensemble's revision above the numbers that another system has issued. */
#ifndef CLIENT_CLI_REVISION_H
#define CLIENT_CLI_REVISION_H

#include "client/synod.h"

/*
 * Make later revisions exceed LEAST by MARGIN, or by a smaller margin if the ensemble's limit
 * requires it.  *ASKED receives the last number that was tried.  The return value and *RESULT,
 * which the caller frees, are those of synod_revision_raise().
 */
int revision_raise_with_margin(struct synod *synod, uint64_t least, uint64_t margin,
                               uint64_t *asked, struct synod_result **result);

#endif
