/* What the first step of a test case decides: its paths, features, sizes and replicas. */
#ifndef TESTS_PROPERTY_PROFILE_H
#define TESTS_PROPERTY_PROFILE_H

#include "tests/property/choice.h"
#include "tests/property/group.h"

#define PATHS_MAX 8

enum sizes {
	SIZES_MIXED, /* few profiles are heavy */
	SIZES_LIGHT,
	SIZES_HEAVY,
};

struct profile {
	struct buffer paths[PATHS_MAX]; /* parents first; some may exceed a limit */
	unsigned path_count;
	unsigned level; /* at the start */
	bool has_acls, has_rules;
	bool edits_metadata; /* native clients write below /consul, which can end any Consul lock */
	bool is_heavy;       /* values of 1 MiB, and transactions of 10,000 operations */
	struct replica_settings settings[REPLICAS];
	unsigned replica_count;
};

void profile_init(struct profile *profile, struct choice *choice, enum sizes sizes);
void profile_fini(struct profile *profile);

/* Append components to PATH until it has SIZE bytes and DEPTH components, or at least one more. */
void path_extend(struct buffer *path, size_t size, unsigned depth);

#endif
