/* Limits that feature level 2 has raised, as they were before.  See also path.h. */
#ifndef SHARED_PROTOCOL_LEGACY_LIMITS_H
#define SHARED_PROTOCOL_LEGACY_LIMITS_H

#include <stdint.h>

#define NODE_TTL_LEGACY_MIN_MS 1000
#define NODE_TTL_LEGACY_MAX_MS (UINT64_C(10) * 366 * 24 * 3600 * 1000)

#endif
