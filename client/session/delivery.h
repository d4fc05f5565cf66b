/*
 * Deliveries: what a watch tells the application, made of the events that arrive.
 *
 * An event is outside input.  A position says what has been told; it survives the
 * connection, so that a change is told once although the stream after a
 * reconnection begins with the revision of which some were told already, and so
 * that a state that was cut short goes on where it was if it is still the same.
 */
#ifndef CLIENT_SESSION_DELIVERY_H
#define CLIENT_SESSION_DELIVERY_H

#include <sys/queue.h>

#include "client/base/arena.h"
#include "client/synod.h"
#include "shared/protocol/protocol.h"

struct position {
	bool is_known;     /* everything up to `revision` has been told */
	uint64_t revision; /* grows only */
	/* Of the last change or state.  A mark can be higher than any state that the member has,
	 * because a write that changes nothing takes a revision too. */
	uint64_t changed_revision;
	/* Of this revision the changes up to this ordinal have been told; 0: of none but whole
	 * ones. */
	uint64_t partial_revision;
	uint64_t partial_ordinal;
	/* Of the state at this revision, plus 1, so many nodes have been told; 0: no state is on
	 * its way. */
	uint64_t state_mark;
	uint64_t state_count;
	/* What the present stream of events has brought. */
	struct {
		uint64_t revision; /* the last change */
		uint64_t ordinal;
		uint64_t state_mark; /* the revision plus 1; 0: not in the middle of a state */
		uint64_t state_count;
	} stream;
};

struct delivery {
	STAILQ_ENTRY(delivery) link;
	struct synod_event event;
	uint64_t told_revision; /* everything up to it has been told with this one */
	struct arena arena;
	size_t size;
};

/* A new stream begins where the last one broke off. */
void position_resume(struct position *position);

/* The stream answers to a watch that begins with REVISION. */
void position_begin(struct position *position, uint64_t revision);

/* What to ask for: the first revision, and whether the present state must come first. */
void position_request(const struct position *position, struct watch_request *request);

/*
 * Read CHANGES or STATE into TELLING, which is cleared before, and move POSITION.
 * *HAS_NEWS: there is something to tell.  SYNOD_BAD_MESSAGE: a member that is in its
 * right mind would not say this; SYNOD_NO_MEMORY.
 */
int delivery_read(struct delivery *delivery, struct position *position, const struct event *event,
                  bool *has_news);

/*
 * A member can end a split revision with an event that has no new change, but an event for the
 * application has at least one.  So the last change of an event with `more` is kept in *HELD, and
 * begins the next event.  Call this after delivery_read(); it updates *HAS_NEWS.  Free *HELD with
 * free().  After SYNOD_NO_MEMORY, *HELD is unchanged.
 */
int delivery_hold_back(struct delivery *delivery, struct synod_change **held, bool *has_news);

/* Like delivery_read(), for a MARK of REVISION. */
int delivery_mark(struct delivery *delivery, struct position *position, uint64_t revision,
                  bool *has_news);

/* END with ERROR; MESSAGE is copied, and may be NULL. */
void delivery_end(struct delivery *delivery, const struct position *position, int error,
                  struct slice message);

struct delivery *delivery_new(void); /* NULL when memory ran out */
void delivery_free(struct delivery *delivery);
void delivery_clear(struct delivery *delivery);

#endif
