/*
 * Consul's API, for programs that were written for it.
 *
 * The routes are in consul.def, and docs/consul.md says what differs.  Keys are the
 * nodes of the one tree, services are records as libsynod makes them, and sessions
 * are leases.  What only Consul knows of a key stands in nodes below KEYS_PLACE, of a
 * service in its record.
 *
 * X-Consul-Index is a revision at which the answer is true.  Who asks with ?index= waits
 * for a change behind it, with a watch of just what the answer is made of.
 */
#ifndef SERVER_GATEWAY_HTTP_CONSUL_H
#define SERVER_GATEWAY_HTTP_CONSUL_H

#include <cjson/cJSON.h>

#include "server/gateway/http/internal.h"
#include "shared/protocol/path.h"

#define KEYS_PLACE     "/consul/keys"
#define SESSIONS_PLACE "/consul/sessions"
#define AGENTS_PLACE   "/consul/agents"
#define DATACENTER     "dc1"
#define SESSION_SIZE   37 /* of its name, with the zero at its end */

#define PLACE_SIZE     (PATH_SIZE_MAX + 64)

/* What an answer is made of: a change there ends the wait for a newer one. */
struct interest {
	char path[2][PLACE_SIZE]; /* "": nothing */
	enum synod_scope scope[2];
	bool has_prefix;         /* else everything counts */
	char prefix[PLACE_SIZE]; /* of the keys that count */
};

typedef bool consul_interest(struct exchange *exchange, struct interest *interest);

/* ---- answers (consul.c) ---- */

/* In the head: REVISION, unless the wait has ended without a change. */
void consul_index(struct exchange *exchange, uint64_t revision);

/* With a document or JSON, which is freed, or a truth, or nothing at all. */
void consul_answer(struct exchange *exchange, uint64_t revision, struct json_writer *document);
void consul_answer_json(struct exchange *exchange, uint64_t revision, cJSON *json);
void consul_answer_truth(struct exchange *exchange, bool truth);
void consul_answer_missing(struct exchange *exchange, uint64_t revision);

/* Consul's errors are texts. */
void consul_refuse(struct exchange *exchange, unsigned status, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* How to read: what has woken the exchange is in any member that has the revision. */
struct synod_read_options consul_reading(const struct exchange *exchange, synod_done *done,
                                         void *context);

/* SIZE more bytes are kept for an answer that has *GATHERED so far.  False: there are too many, of
 * this one and all others.  What was gathered is given back with consul_release(). */
bool consul_gather(struct door *door, size_t *gathered, size_t size);
void consul_release(struct door *door, size_t gathered);

/* What is behind the route's path, without the slash in front of it. */
const char *consul_rest(const struct exchange *exchange);

/* The body as an object; NULL: it is none, and the exchange was answered.  An empty one is {}. */
cJSON *consul_body(struct exchange *exchange);

/* ---- words (consul_words.c) ---- */

/* "10s", "1m30s", "1.5h", as Go writes them.  False: it is no such. */
bool consul_duration(const char *text, uint64_t *milliseconds);

/* A session's name, which looks as a UUID does, and the lease that it stands for (0: none). */
void consul_session_name(uint64_t lease, char name[SESSION_SIZE]);
uint64_t consul_session_lease(const char *name);

/* Data as base64, to be freed. */
char *consul_base64(const void *data, size_t size);

/* ---- keys (consul_keys.c) ---- */

/*
 * Where KEY is, and what only Consul knows of it: "a/b" is /a/b, and beside it stands
 * KEYS_PLACE/a/b with the children
 *
 *     !flags    a number, unless it is 0
 *     !lock     since it was first acquired; as many children were ever made as LockIndex says, and
 *               one is there, owned by the session's lease, while the key is held
 *     !delay    as long as nobody else may have it after its holder's time ran out: it hangs on a
 *               second lease of the session, which lasts longer by LockDelay
 *     !folder   the key "a/b/", with the same children of its own
 *
 * False: it is too long.
 */
bool consul_key_places(const char *key, char node[PLACE_SIZE], char side[PLACE_SIZE]);

/* Is it below a place where services and the like are kept? */
bool consul_key_is_hidden(const char *key);

/* The node at PATH was deleted at REVISION: those above it that hold nothing go, too
 * (consul_tidy.c). */
void consul_tidy(struct door *door, const char *path, uint64_t revision);

#define CONSUL(methods, path, is_below, function, interest, text)                                  \
	void function(struct exchange *exchange);
#include "server/gateway/consul/consul.def"
#undef CONSUL

#endif
