/*
 * Deals: what Consul's clients want of keys, one thing or several, as one transaction.
 *
 * What is known of the keys is read first, and the transaction holds only if that is
 * still so; else both are done again.  A single wish for a key of which nothing else is
 * known, as most are, needs no reading: the transaction itself finds out.
 */
#ifndef SERVER_GATEWAY_HTTP_CONSUL_DEAL_H
#define SERVER_GATEWAY_HTTP_CONSUL_DEAL_H

#include "server/gateway/consul/consul.h"

#define WISHES_MAX 128

enum wish_verb {
	WISH_SET,
	WISH_LOCK,
	WISH_UNLOCK,
	WISH_DELETE,
	WISH_GET, /* this and the following: in transactions only */
	WISH_GET_OR_NONE,
	WISH_CHECK_INDEX,
	WISH_CHECK_SESSION,
	WISH_CHECK_ABSENT,
};

struct deal;

/* What is known of a key. */
struct key_facts {
	bool exists, has_data; /* the node: without data it is no key */
	uint64_t created, modified, owner, children;
	uint64_t flags; /* 0: no node says so */
	bool has_lock;  /* somebody has held it */
	uint64_t lock_version, locks;
	bool has_delay; /* its last holder's time ran out, or has not yet */
	char holder[PATH_COMPONENT_MAX + 1];
	uint64_t held_by;
	bool is_ahead; /* so it will be after the wishes before: nothing that can be checked */
};

struct wish {
	struct deal *deal;
	enum wish_verb verb;
	const char *key;
	struct slice data;
	uint64_t flags;
	bool has_index; /* only if it was modified last then; 0: only if there is no such key */
	uint64_t index;
	uint64_t session;

	char node[PLACE_SIZE], side[PLACE_SIZE], flags_node[PLACE_SIZE], lock_node[PLACE_SIZE],
		delay_node[PLACE_SIZE];
	struct key_facts facts;
	bool session_lives, session_deletes; /* what it holds goes with it */
	uint64_t shadow;                     /* its second lease; 0: it has none */

	char why[400]; /* it cannot be, in Consul's words; "": it can */
	bool is_wrong; /* and never will */
	char *value;   /* what a get has found, in base64 */
};

struct deal {
	struct exchange *exchange;
	/* Once: everything was done; or nothing, and some wishes say why.  The exchange is answered
	 * there.  Then the deal is freed. */
	void (*done)(struct deal *deal, uint64_t revision, bool is_done);
	uint8_t *data; /* of the wishes; freed with the deal, as is what they were read from */
	cJSON *json;
	size_t count;
	struct wish *wishes;

	bool is_informed;
	unsigned pending, attempts;
	uint64_t revision;
	struct failure failure;
};

/* With COUNT wishes, to be filled in. */
struct deal *deal_new(struct exchange *exchange, size_t count,
                      void (*done)(struct deal *deal, uint64_t revision, bool is_done));
void deal_begin(struct deal *deal);
/* Without having begun. */
void deal_free(struct deal *deal);

#endif
