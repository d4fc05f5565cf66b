/*
 * One-shot watches that reads leave: see synod_on_notification in client/synod.h.
 *
 * A member keeps one data watch and one child watch for each path of a connection, and any number
 * of one-shot watches here may share them.  Each remembers the revision of its read, and only a
 * later change fires it.  A notification may overtake the response or the last page of the read;
 * it is then kept until the read's result has been delivered.
 *
 * One PATH_WATCH request is in flight at a time, in the backlog of watches, so other requests wait
 * for it.  It restores watches after a reconnection, or removes the member's watches that are no
 * longer needed.
 */
#ifndef CLIENT_SESSION_ONE_SHOT_H
#define CLIENT_SESSION_ONE_SHOT_H

#include "client/session/call.h"
#include "shared/base/hash_map.h"

struct session;

/* What the member knows of a watch.  Each state has a list. */
enum one_shot_state {
	ONE_SHOT_UNSET, /* its read has had no response, or it has fired during the read */
	ONE_SHOT_SET,
	ONE_SHOT_LOST, /* to be restored */
	ONE_SHOT_RESTORING,
	ONE_SHOT_UNWANTED, /* it has ended here, and is to be removed there */
	ONE_SHOT_REMOVING,
	ONE_SHOT_STATE_COUNT,
};

struct one_shot {
	struct actor_item cancel_item; /* first: the actor hands it back */
	struct cancel_link cancel;
	atomic_bool is_cancel_posted;
	struct session *session;
	struct hash_entry by_path; /* until it has ended */
	TAILQ_ENTRY(one_shot) link;
	enum one_shot_state state;
	uint8_t kind;    /* enum path_watch_kind */
	bool is_reading; /* its read's result has not been delivered */
	bool has_ended;
	bool is_released;                /* it only waits for cancel_item */
	uint64_t since;                  /* it has missed no change up to this revision */
	struct synod_notification early; /* what has happened during its read */
	synod_on_notification *callback;
	void *context;
	char path[];
};

TAILQ_HEAD(one_shot_list, one_shot);

struct one_shots {
	struct hash_map by_path;
	struct one_shot_list lists[ONE_SHOT_STATE_COUNT];
	/* The watches that are SET have missed no change up to this revision. */
	uint64_t synced_revision;
	struct call call; /* PATH_WATCH */
	bool is_in_backlog;
};

/* Any thread: return a watch for a read of OP, or NULL without memory.  Its call owns it. */
struct one_shot *one_shot_new(uint8_t op, const char *path,
                              const struct synod_read_options *options);

/* ---- in the session's actor ---- */

void one_shots_init(struct session *session);
void one_shots_fini(struct session *session);

/* CALL, which has a watch, is taken up. */
void one_shots_on_read(struct session *session, struct call *call);
/* A response to it has arrived.  The message of an error may be replaced. */
void one_shots_on_read_response(struct session *session, struct call *call,
                                const struct response *response);
/* Its result, with ERROR, is about to be delivered.  Take the watch from CALL, and return it if
 * the read has set it. */
struct one_shot *one_shots_take(struct call *call, int error);
/* The result has been delivered. */
void one_shots_on_delivered(struct one_shot *watch);

/* Returns SYNOD_OK or SYNOD_BAD_MESSAGE. */
int one_shots_on_event(struct session *session, const struct event *event);
void one_shots_on_cancel(struct actor_item *item);

/* End every watch with ERROR.  MESSAGE may be NULL. */
void one_shots_end_all(struct session *session, int error, const char *message);

/* one_shot_restore.c: the PATH_WATCH request. */

/* Return true while other requests must wait until watches are restored. */
bool one_shots_hold(const struct session *session);
/* Queue the request if there is work for it. */
void one_shots_schedule(struct session *session);
/* Build its body, just before it is sent. */
void one_shots_prepare(struct session *session);
/* It has its response, and has left the backlog.  MESSAGE is that of an error, or NULL. */
void one_shots_on_response(struct session *session, const struct response *response,
                           const char *message);
void one_shots_on_down(struct session *session);

/* ---- between the two files ---- */

void one_shot_move(struct one_shot *watch, enum one_shot_state state);
/* End WATCH, or keep NOTIFICATION until its read's result has been delivered. */
void one_shot_fire(struct one_shot *watch, struct synod_notification notification);
/* Return the watch after AFTER (NULL: the first) that shares the member's watch with LIKE. */
struct one_shot *one_shot_sibling(const struct one_shot *like, const struct one_shot *after);
/* Free WATCH, which has ended. */
void one_shot_release(struct one_shot *watch);

#endif
