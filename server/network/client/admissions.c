/* A list of logins; those that nobody has any more go before it grows. */
#include "server/network/client/admissions.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"

#define SWEEP_MIN 64

struct admission *
admission_retain(struct admission *admission)
{
	if (admission != NULL)
		atomic_fetch_add(&admission->references, 1);
	return admission;
}

void
admission_release(struct admission *admission)
{
	if (admission != NULL && atomic_fetch_sub(&admission->references, 1) == 1)
		free(admission);
}

/* Whoever has the only reference gives it to nobody else. */
static void
sweep(struct admissions *admissions)
{
	struct admission **link = &admissions->first;

	while (*link != NULL) {
		struct admission *admission = *link;

		if (atomic_load(&admission->references) > 1) {
			link = &admission->next;
			continue;
		}
		*link = admission->next;
		admissions->count--;
		admission_release(admission);
	}
	admissions->sweep_at = admissions->count * 2 + SWEEP_MIN;
}

struct admission *
admissions_add(struct admissions *admissions, struct slice login)
{
	struct admission *admission = check_calloc(1, sizeof *admission + login.size);

	CHECK(login.size <= ACCESS_LOGIN_MAX);

	if (admissions->count >= admissions->sweep_at)
		sweep(admissions);
	admission->size = (uint8_t)login.size;
	memcpy(admission->login, login.bytes, login.size);
	admission->references = 2;
	admission->next = admissions->first;
	admissions->first = admission;
	admissions->count++;
	return admission;
}

static void
schedule_expiry(struct admissions *admissions, uint64_t expires_ms)
{
	if (expires_ms != 0 &&
	    (admissions->next_expiry_ms == 0 || expires_ms < admissions->next_expiry_ms))
		admissions->next_expiry_ms = expires_ms;
}

void
admissions_set_expiry(struct admissions *admissions, struct admission *admission,
                      struct clock *clock, uint64_t expires_ms)
{
	admission->clock = clock;
	admission->expires_ms = expires_ms;
	if (admission_end(admission) == NULL)
		schedule_expiry(admissions, expires_ms);
}

bool
admissions_expire(struct admissions *admissions, uint64_t wall_ms)
{
	if (admissions->next_expiry_ms == 0 || wall_ms < admissions->next_expiry_ms)
		return false;
	admissions->next_expiry_ms = 0;
	for (struct admission *at = admissions->first; at != NULL; at = at->next)
		if (admission_end(at) == NULL)
			schedule_expiry(admissions, at->expires_ms);
	return true;
}

struct admission *
admission_by_key(struct slice user, struct slice certificate)
{
	struct admission *admission = check_calloc(1, sizeof *admission + user.size);

	CHECK(user.size <= ACCESS_NAME_MAX);
	CHECK(certificate.size < sizeof admission->certificate);
	admission->size = (uint8_t)user.size;
	memcpy(admission->login, user.bytes, user.size);
	if (certificate.size > 0)
		memcpy(admission->certificate, certificate.bytes, certificate.size);
	admission->references = 1;
	return admission;
}

int
admissions_judge(struct admissions *admissions,
                 int (*judge)(void *context, struct slice login, const char **why), void *context,
                 bool *has_ended)
{
	*has_ended = false;
	sweep(admissions);
	for (struct admission *at = admissions->first; at != NULL; at = at->next) {
		const char *why = NULL;
		int fault = SYNOD_OK;

		if (admission_end(at) == NULL)
			fault = judge(context, admission_login(at), &why);
		if (fault != SYNOD_OK)
			return fault;
		if (why == NULL)
			continue;
		atomic_store(&at->end, why);
		*has_ended = true;
	}
	return SYNOD_OK;
}

void
admissions_fini(struct admissions *admissions)
{
	while (admissions->first != NULL) {
		struct admission *admission = admissions->first;

		admissions->first = admission->next;
		admission_release(admission);
	}
	*admissions = (struct admissions){0};
}
