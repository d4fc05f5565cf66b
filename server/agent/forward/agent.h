/*
 * The state that all parts of the agent share.
 *
 * The agent runs on its main thread, in one event loop, so it needs no locks.  Every forwarded
 * request waits while that thread blocks.  The signals that the agent handles are blocked, and
 * SIGPIPE is ignored: a child process must reset both.
 */
#ifndef SERVER_AGENT_FORWARD_AGENT_H
#define SERVER_AGENT_FORWARD_AGENT_H

#include "server/gateway/consul_format/agent_identity.h"
#include "server/gateway/event_loop.h"
#include "shared/base/deadlines.h"

#define AGENT_WHY_SIZE 1024

struct agent_config;
struct agent_request;
struct cJSON;

/* How the forwarder calls the layer above it.  Any function may be NULL. */
struct agent_hooks {
	void *context;
	/* Return true to take a client's complete request (request.h), or false to forward it. */
	bool (*intercept)(void *context, struct agent_request *request);
	/* Called after each turn of the loop.  Returns the latest time for the next call, on the
	 * clock of loop.now_ms, or UINT64_MAX. */
	uint64_t (*turn)(void *context);
	/* A member is ready, for the first time, or after one may have missed this agent. */
	void (*on_connected)(void *context);
	void (*on_reload)(void *context); /* SIGHUP */
	/* Append to TEXT a line, with its newline, for each kind of thing that the members refuse.
	 * It quotes no token and no content of a file but IDs. */
	void (*describe_problems)(void *context, struct buffer *text);
};

/* Consul's `http_config`.  Each is a list that is not empty, or NULL. */
struct agent_restrictions {
	struct cJSON *blocked_endpoints; /* prefixes of paths */
	struct cJSON *writers;           /* networks; an invalid one admits nobody */
};

enum agent_state {
	AGENT_RUNNING,
	AGENT_STOPPING, /* it finishes the writes in flight, and exits */
};

struct agent {
	struct event_loop loop;
	enum agent_state state;         /* any part may change it */
	const char *data;               /* the data directory, which is locked; the umask is 077 */
	const char *config_dir;         /* or NULL */
	struct agent_identity identity; /* it has an address from on_connected() on */
	bool has_fixed_address;
	struct buffer identity_fields; /* the header lines of every request */
	char key_field[128];           /* the header line with the key, for call_options.fields */
	/* Why the members do not accept this agent, or "".  It is not ready meanwhile. */
	char problem[AGENT_WHY_SIZE];
	char *credentials; /* the agent's own, as in struct call_options, or NULL */
	/* For clients' requests that have none, in the same form; or NULL. */
	char *default_credentials;
	const struct agent_restrictions *restrictions;
	/* Read the files that options name, for on_files_read().  Runs on another thread. */
	void (*read_option_files)(void);
	/* The files were read again.  If they are bad, CONFIG is NULL and WHY has the error.
	 * Otherwise WHY is empty, and gets the error of a bad token or certificate file. */
	void (*on_files_read)(const struct agent_config *config, char why[AGENT_WHY_SIZE]);
	/* Called before each sync, and may change the identity; or NULL. */
	void (*review_address)(void);
	/* Append to TEXT a line for each thing that is not in effect. */
	void (*describe_warnings)(struct buffer *text);
	struct agent_hooks hooks;
	struct deadlines wakeups;    /* channel.h */
	struct upstreams *upstreams; /* the members */
};

#endif
