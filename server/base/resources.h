/* What this process uses, for metrics. */
#ifndef SERVER_BASE_RESOURCES_H
#define SERVER_BASE_RESOURCES_H

#include <stdbool.h>
#include <stdint.h>

/* Each returns false if the system does not tell. */
bool resources_open_descriptors(uint64_t *count);
bool resources_max_descriptors(uint64_t *count);

#endif
