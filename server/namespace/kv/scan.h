/* Finds the keys of Consul's KV store that start with a prefix, as namespace->user may see them. */
#ifndef SERVER_NAMESPACE_KV_SCAN_H
#define SERVER_NAMESPACE_KV_SCAN_H

#include "server/namespace/kv/budget.h"
#include "server/namespace/kv/key.h"

struct answer;

struct kv_found {
	size_t offset;            /* of the name and then the value, in kv_scan.bytes */
	struct slice name, value; /* their addresses are set when the scan is complete */
	uint64_t created, modified;
	uint8_t layout; /* enum kv_layout: the first that stores the key at its node */
	bool is_old_folder;
	bool is_plain;      /* its node is a slash and the name */
	bool has_children;  /* or is a lock: deleting the key alone only clears the node's data */
	bool is_in_subtree; /* one of kv_scan.subtrees */
};

/* Set the options and zero the rest. */
struct kv_scan {
	struct slice prefix;
	bool with_values;
	bool with_both_layouts;      /* find a key twice if it has a node in each layout */
	struct slice separator;      /* if not empty, cut each name after it */
	size_t count_max, bytes_max; /* beyond these, stop collecting */
	bool needs_index;            /* and scan on nevertheless */
	bool skips_metadata;         /* no key is there, and the index does not depend on it */
	struct kv_budget *budget;    /* if it is exceeded, the scan stops and finds no keys */

	struct kv_range range;
	bool is_narrow; /* the user may not read the range's parent: only the exact child counts */
	struct kv_found *keys; /* sorted by name, without duplicates */
	size_t count, capacity;
	struct buffer bytes;
	bool is_truncated;
	bool exceeds_range; /* some keys are in the short layout, and not below range.parent */
	uint64_t visited;   /* nodes */
	uint64_t index;     /* the prefix's X-Consul-Index, which never decreases */
	bool has_metadata;  /* the scan has visited a metadata node */

	/* What decides whether subtrees can be deleted as a whole. */
	uint64_t extra_weight;     /* of the visited nodes, beyond 1 each: see cuts_weight() */
	uint64_t other_nodes;      /* visited nodes that are neither these keys nor their parents */
	bool has_hidden_keys;      /* node ACLs have hidden keys with the prefix */
	bool has_lasting_metadata; /* a lock delay, or a folder key of 0.2.0 */
	struct buffer subtrees;    /* the packed paths of large subtrees without other nodes */
};

/* Run SCAN, or set DENIED in ANSWER.  Call kv_scan_fini() in any case. */
int kv_scan_run(struct namespace *namespace, struct kv_scan *scan, struct answer *answer);
void kv_scan_fini(struct kv_scan *scan);

#endif
