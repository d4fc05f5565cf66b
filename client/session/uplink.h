/*
 * The uplink: one connection to some member, kept for as long as that member answers.
 *
 * Endpoints are tried in turn from a random one on, retired ones only when no other has
 * answered; after a round in which none answered there is a pause of 20 ms, doubling to 1 s, with
 * jitter.  A uplink is up after HELLO both ways.  Dialling and greeting have a second each.  While
 * an answer is awaited, silence is met with a PING, and further silence ends the connection: TCP
 * alone takes minutes to notice that the way is gone.
 *
 * Patience.  Where ten thousand clients come at once, or a machine has other things to do,
 * members answer late, and whoever leaves them for that only makes more work for the next one.  So
 * after a round in which nobody was in time, and when a member was left because it answered too
 * late, all limits double, and where timers of this process ring late there is more time at once;
 * up to eight times in all.  Once an answer has come quickly they are as before.
 *
 * Doubt.  Nobody can tell a member that is slow from one that is gone, and whoever waits for the
 * latter loses its session.  So after half of the time that a silent member has, another one is
 * dialled beside it, and whoever speaks first is kept: the slow one is not left for nothing, and
 * the one that is gone is not waited for.  This does not wait longer than a quarter of the time
 * that is left of what the owner may lose (at_stake_us), however much limits have grown.  If the
 * other one is silent too, the next one takes its place.
 *
 * A member may answer and yet be cut off from the others: nobody who waits for events
 * there would hear of any.  PONG says so, and the uplink goes on to the next member.
 * If all are alike, there is no quorum anywhere: then it stays twice as long with each
 * member after every round.
 *
 * Which ensemble.  An address that was only learnt from members must show the id that
 * is known, else it is passed over: it may mean something else from here than from there.
 * An address that the user gave leads to another ensemble when no member of the old one
 * answers any more: it was recreated.  The first id is only provisional until a member has
 * answered a call, so that a leftover member without a quorum does not bind a new client.
 *
 * Who it is.  With a login, it is up only once the member has agreed.  Where that is wrong, all
 * members will say the same, so there are pauses of 10 s, doubling to 5 min; only a key is
 * of one member.
 *
 * Runs in its owner's actor.
 */
#ifndef CLIENT_SESSION_UPLINK_H
#define CLIENT_SESSION_UPLINK_H

#include "client/session/meter.h"
#include "shared/base/clock.h"
#include "shared/net/connection.h"
#include "shared/net/endpoints.h"

#define UPLINK_DIAL_MS      1000
#define UPLINK_HELLO_MS     1000
#define UPLINK_LOGIN_MS     3000  /* passwords take a while, and many may come at once */
#define UPLINK_IDLE_MS      15000 /* an idle connection is tried this often */
#define UPLINK_LISTEN_MS    2000  /* one on which events may come at any time, this often */
#define UPLINK_AWAY_MS      2000  /* a member out of touch with its ensemble for so long is left */
#define UPLINK_STAY_MS      64000 /* at most; see is_left_for_another() */
#define UPLINK_PATIENCE_MAX 3     /* doublings */
#define UPLINK_LATE_TIMES   32 /* and longer by so many times what this process's timers are late */
#define UPLINK_REST_MS      100 /* after another member was dialled beside a silent one in vain */
#define UPLINK_TEXT_MAX     512
#define UPLINK_WHY_MAX      128

enum uplink_state {
	UPLINK_WAITING,  /* until retry_us */
	UPLINK_GREETING, /* dialled and greeted; since dialled_us */
	UPLINK_UP,
	UPLINK_STOPPED,
};

/* No member of the ensemble that is known has answered for so long: an address of the user's may
 * lead to another one. */
#define UPLINK_FOLLOW_MS 3000

struct uplink_handler {
	/* on_up follows, with a member of another ensemble: nothing that is known holds there. */
	void (*on_other_ensemble)(void *owner);
	void (*on_up)(void *owner);
	void (*on_down)(void *owner); /* it was up */
	/* Before on_down, and after an attempt in vain: endpoints[index] has the problem.  IS_NEWS:
	 * it had another one, or none. */
	void (*on_failure)(void *owner, bool was_up, bool is_news);
	/* Members have come or gone since it is up. */
	void (*on_members)(void *owner);
	/* A frame other than HELLO, REFUSED, PING and PONG.  Not SYNOD_OK: the connection is
	 * closed. */
	int (*on_frame)(void *owner, const struct frame *frame);
	void (*on_stopped)(void *owner); /* after uplink_stop(): no connection is left */
};

struct uplink {
	const struct uplink_handler *handler;
	void *owner;
	struct transport *transport;
	struct clock *clock;
	struct actor *actor;
	struct endpoints *endpoints;
	unsigned silence_ms;
	struct meter *meter;
	struct slice login; /* a frame of login_write(); empty: none */
	/* The last member that was tried calls the certificate revoked, so all others will. */
	bool is_revoked;
	bool login_has_key; /* so members may judge it differently */

	enum uplink_state state;
	struct connection *connection; /* the present one; older ones may still be closing */
	unsigned open_connections;
	unsigned index;    /* of the endpoint */
	unsigned failures; /* since a member last answered something useful */
	unsigned patience; /* all limits are doubled so many times */
	uint64_t retry_us;
	uint64_t dialled_us;
	bool is_logging_in;    /* greeted, and not answered yet */
	unsigned wrong_logins; /* in a row */
	unsigned level;        /* of features, the highest that the member knows */
	uint64_t up_since_us;
	uint64_t down_since_us; /* the last member of the ensemble was lost then */
	uint64_t heard_us;
	uint64_t waiting_since_us; /* for an answer; 0: for none */
	bool is_listening;         /* the owner's: something may come unasked */
	uint64_t
		at_stake_us; /* the owner's: something is lost unless renewed by then; 0: nothing */
	uint64_t pinged_us;  /* 0: no PING is unanswered */
	uint64_t ping_number;
	uint64_t next_ping_us;    /* while listening, even if other things are heard */
	uint64_t away_ms;         /* as the member last said; 0: it is in touch, or did not say */
	unsigned away_count;      /* members left for that, since one was in touch */
	uint64_t members_version; /* as the member last said; 0: it did not */
	bool was_useful;          /* this connection has brought an answer */
	struct buffer output;     /* frames to be sent by uplink_flush() */
	/* Dialled and greeted because the present member is silent. */
	struct {
		struct connection *connection; /* NULL: none */
		unsigned index;                /* of its endpoint, or of the last one */
		uint64_t dialled_us;
		uint64_t next_us; /* not before then */
	} beside;
	bool knows_cluster;
	bool is_bound; /* the owner has results from that ensemble */
	uint8_t cluster_id[CLUSTER_ID_SIZE];
	int error; /* why the last attempt failed; SYNOD_OK: none has */
	/* Of each endpoint, since it was last up; an empty text: nothing. */
	char problems[ENDPOINTS_MAX][UPLINK_WHY_MAX];
	uint64_t mismatches; /* bit i: endpoint i was refused for what it is, so waiting will not
	                        help */
};

/* Everything above the blank line is set by the owner before. */
void uplink_start(struct uplink *uplink, uint64_t now_us);

/* Close and try no more; on_stopped follows, at once or later. */
void uplink_stop(struct uplink *uplink);
void uplink_fini(struct uplink *uplink);

/* LIMIT_US as it is at present, where all limits have grown. */
uint64_t uplink_patience_us(const struct uplink *uplink, uint64_t limit_us);

/* The same for what has lasted since SINCE_US, but where something is at stake no more than one in
 * SHARE of the time that was left then, nor less than LIMIT_US. */
uint64_t uplink_bounded_us(const struct uplink *uplink, uint64_t limit_us, uint64_t since_us,
                           unsigned share);

/* For how long the member may be silent while something is awaited from it. */
uint64_t uplink_silence_us(const struct uplink *uplink);

/* What was awaited for TOOK_US has come. */
void uplink_note_answer(struct uplink *uplink, uint64_t took_us);

/* Do what is due. */
void uplink_on_time(struct uplink *uplink, uint64_t now_us);
/* When uplink_on_time() is needed next; UINT64_MAX: not before something arrives. */
uint64_t uplink_next_us(const struct uplink *uplink);

/* Something is awaited from the member, or nothing any more. */
void uplink_set_waiting(struct uplink *uplink, bool is_waiting, uint64_t now_us);

/* The member has answered to the point: stay with it, and start from scratch if it is lost. */
void uplink_was_useful(struct uplink *uplink);

/* Leave this member for the next one. */
void uplink_switch(struct uplink *uplink, int error, const char *why, uint64_t now_us);

/* Ask the member whether it is in touch with its ensemble: one that is not is left. */
void uplink_ask(struct uplink *uplink, uint64_t now_us);

/* Endpoints have new addresses, where CHANGED has bits: endpoints_renew(). */
void uplink_on_renewed(struct uplink *uplink, uint64_t changed);

/* Append the HELLO of a client. */
void uplink_write_hello(struct buffer *out);

void uplink_flush(struct uplink *uplink, uint64_t now_us);

/* What is wrong with which endpoints, "HOST:PORT, HOST:PORT: connection refused; HOST:PORT: ...";
 * empty: nothing that is known. */
void uplink_describe(const struct uplink *uplink, char *text, size_t size);

/* Every endpoint has refused us for a reason that will not go away by itself (another cluster,
 * another protocol). */
bool uplink_is_hopeless(const struct uplink *uplink);

#endif
