/* What an import cannot get from an export: the definitions of health checks, and the Consul flags
 * that 0.10.0 and earlier wrote as separate files, unless the import is at the root. */
#ifndef CLIENT_CLI_EXPORT_LOSSES_H
#define CLIENT_CLI_EXPORT_LOSSES_H

#include "shared/base/buffer.h"

/* Return the number of checks that need a definition, if DATA at PATH is an instance's record. */
size_t export_count_probes(const char *path, struct slice data);

/* Return true if DATA holds a key's flags, given its RELATIVE path in an export of the root. */
bool export_file_has_flags(const char *relative, struct slice data);

typedef void export_on_flags(void *context, const char *file);

/* If DIRECTORY is part of an export of the root, visit the files elsewhere in that export that hold
 * the flags of its keys. */
void export_each_flags_outside(const char *directory, export_on_flags *visit, void *context);

#endif
