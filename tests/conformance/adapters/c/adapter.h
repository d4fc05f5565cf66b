/* The conformance adapter of libsynod.  tests/conformance/README.md describes the line protocol. */
#ifndef TESTS_CONFORMANCE_ADAPTERS_C_ADAPTER_H
#define TESTS_CONFORMANCE_ADAPTERS_C_ADAPTER_H

#include <cjson/cJSON.h>
#include <stdatomic.h>
#include <synod/discovery.h>
#include <time.h>

#define STATES_MAX 256

enum kind {
	KIND_NONE,
	KIND_CLIENT,
	KIND_WATCH,
	KIND_LEASE,
	KIND_LOCK,
	KIND_CANDIDATE,
	KIND_OBSERVER,
	KIND_REGISTRATION,
	KIND_RESOLVER,
	KIND_NOTIFICATIONS,
	KIND_CACHE,
	KIND_CLAIM,
};

/* Objects are never freed, so callbacks and waiting threads can always use them. */
struct object {
	struct object *next;
	uint64_t id;
	enum kind kind;
	struct object *client;
	struct synod *synod;
	void *handle; /* the library's object */
	uint64_t lease;
	cJSON *arguments; /* with which a resolver or a candidate was opened */

	/* Call adapter_notify() after changing one of these. */
	atomic_bool is_closed;
	atomic_bool has_news; /* the library has signalled what a request may be waiting for */
	atomic_int error;     /* of the latest callback */
	atomic_bool is_reading;
	atomic_uint terms; /* that a candidate has begun */

	/* A watch. */
	struct synod_cancel *cancel;
	const struct synod_event *first_event; /* taken to learn whether the watch has started */
	cJSON *nodes;                          /* of an incomplete state */
	uint64_t nodes_revision;

	/* An observer: the latest report that `next` has not returned. */
	cJSON *_Atomic leader;

	/* A client: the states that the library has reported.  A subscription has an index in them.
	 */
	enum synod_state states[STATES_MAX];
	atomic_uint state_count;
	atomic_uint next_state;
};

struct request {
	cJSON *arguments;
	cJSON *response;
	struct object *on;
	struct object *created; /* if the operation creates an object */
	unsigned timeout_ms;
	struct timespec deadline;
	char message[512]; /* explains an error */
};

/* An operation returns an error code, and adds its results to the response. */
struct operation {
	const char *name;
	enum kind on;
	enum kind creates;
	int (*run)(struct request *request);
};

/* Each table ends with a row without a name. */
extern const struct operation node_operations[];
extern const struct operation lock_operations[];
extern const struct operation discovery_operations[];
extern const struct operation cache_operations[];
extern const struct operation queue_operations[];

/* These return false, 0 or NULL for an argument that is absent or empty. */
bool argument_flag(const struct request *request, const char *name);
uint64_t argument_number(const struct request *request, const char *name);
uint64_t argument_id(const struct request *request, const char *name);
const char *argument_text(const struct request *request, const char *name);
size_t argument_size(const struct request *request, const char *name);

void add_number(cJSON *object, const char *name, uint64_t number);
void add_id(cJSON *object, const char *name, uint64_t id);
/* DATA is NULL or ends with a zero byte. */
void add_text(cJSON *object, const char *name, const void *data);

/* Respond to `state`, and return SYNOD_OK. */
int respond_state(struct request *request, bool is_active, bool has_ended, int problem);

/* Keep the message of RESULT, free it, and return ERROR. */
int finish_call(struct request *request, int error, struct synod_result *result);

/* Wake the threads in adapter_await(). */
void adapter_notify(void);
/* Set `has_news`, and wake them. */
void adapter_signal(struct object *object);

/* Wait for `has_news`.  Returns SYNOD_OK, SYNOD_TIMEOUT or SYNOD_CLOSED. */
int adapter_await(const struct request *request, struct object *object);

/* Wait for a state that the subscription has not returned yet.  Returns as adapter_await(). */
int adapter_await_state(const struct request *request, enum synod_state *state);

/* Wait until no thread is reading OBJECT. */
void adapter_await_reader(struct object *object);

#endif
