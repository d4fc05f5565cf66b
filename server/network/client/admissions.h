/*
 * Admissions: as whom connections have logged in, and whether that still counts.
 *
 * The executor makes one where it looks up what somebody says to be, judges all of them whenever a
 * secret has changed (namespace_judge_login()), and is the only one to touch the list.  Whoever has
 * one sees at any time whether it has ended; once it has, it stays so.
 *
 * The login of a token with a TTL also ends when this member's wall clock reaches the token's
 * expiry.  That only refuses requests before they are proposed, and changes no replicated state.
 */
#ifndef SERVER_NETWORK_CLIENT_ADMISSIONS_H
#define SERVER_NETWORK_CLIENT_ADMISSIONS_H

#include <stdatomic.h>

#include "shared/base/clock.h"
#include "shared/protocol/access.h"
#include "shared/protocol/revocation.h"

struct admission {
	struct admission *next;
	atomic_uint references;
	const char *_Atomic end; /* why it has ended, a static text; NULL: it holds */
	uint64_t expires_ms;     /* Unix time on `clock`; 0: never */
	struct clock *clock;
	/* Of a login with the member's key: the certificate that a gateway has verified, or "". */
	char certificate[CERTIFICATE_ID_SIZE];
	uint8_t size;
	char login[]; /* struct access_login */
};

/* Zeroed it is empty. */
struct admissions {
	struct admission *first;
	size_t count, sweep_at;
	uint64_t next_expiry_ms; /* no login expires earlier; 0: none expires */
};

/* For the caller: one reference. */
struct admission *admissions_add(struct admissions *admissions, struct slice login);
/* Make ADMISSION, which no other thread has yet, end at EXPIRES_MS on CLOCK; 0: never. */
void admissions_set_expiry(struct admissions *admissions, struct admission *admission,
                           struct clock *clock, uint64_t expires_ms);
/* Return true if a login has expired by WALL_MS, and since the last call. */
bool admissions_expire(struct admissions *admissions, uint64_t wall_ms);
/* Make one for a login with the member's key, in any actor.  It is in no list and never ends. */
struct admission *admission_by_key(struct slice user, struct slice certificate);
/* Have JUDGE look at all that hold: *WHY not, or NULL.  *HAS_ENDED: one does no more.  Returns
 * SYNOD_OK, or the fault that JUDGE has met. */
int admissions_judge(struct admissions *admissions,
                     int (*judge)(void *context, struct slice login, const char **why),
                     void *context, bool *has_ended);
void admissions_fini(struct admissions *admissions);

struct admission *admission_retain(struct admission *admission); /* both accept NULL */
void admission_release(struct admission *admission);

static inline struct slice
admission_login(const struct admission *admission)
{
	return (struct slice){(const uint8_t *)admission->login, admission->size};
}

#define ADMISSION_EXPIRED "the token has expired"

/* NULL: it holds, or there is none. */
static inline const char *
admission_end(struct admission *admission)
{
	if (admission == NULL)
		return NULL;
	if (admission->expires_ms != 0 && clock_wall_ms(admission->clock) >= admission->expires_ms)
		atomic_store(&admission->end, ADMISSION_EXPIRED);
	return atomic_load_explicit(&admission->end, memory_order_relaxed);
}

#endif
