/* Opens a watch inside a revision.  This header is not installed, and libsynod does not export the
 * function. */
#ifndef CLIENT_INTERNAL_WATCH_RESUME_H
#define CLIENT_INTERNAL_WATCH_RESUME_H

#include "client/synod.h"

/* Like synod_watch_open(), but skip the changes of revision options->from below ORDINAL.  Unless it
 * is 0, ORDINAL must follow the last change of an event with `more` from a watch of that scope.
 * A revision in the future, as after a rollback, gives a compacted state instead of an error.
 * With `marks` and without `from` or `initial`, a MARK reports where the watch has started. */
int watch_open_at(struct synod *synod, const char *path, const struct synod_watch_options *options,
                  uint64_t ordinal, struct synod_watch **result);

#endif
