/*
 * Files that root makes where somebody else is at home: a service that runs as that user has to
 * go on with them.  What is made in a directory gets its owner and group, unless that is root.
 * What was there already, or stands behind a link, stays whose it is.
 */
#ifndef SHARED_OWNER_H
#define SHARED_OWNER_H

#include <sys/types.h>

/* open(2), which makes PATH with MODE if it is missing. */
int owner_open(const char *path, int flags, mode_t mode);

/* mkdir(2). */
int owner_make_directory(const char *path, mode_t mode);

#endif
