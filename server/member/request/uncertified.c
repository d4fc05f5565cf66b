/* Applies `tls = on` to network clients without a certificate: see uncertified.h. */
#include "server/member/request/uncertified.h"

#include "server/auth/access_setup.h"
#include "server/member/levels.h"
#include "server/member/state.h"
#include "shared/base/error.h"

static bool
knows_access_mode(const struct member *member)
{
	return levels_has_floor(member) && !catch_up_is_replaying(member) &&
	       !access_setup_is_pending(member->options.awaits_access_control);
}

/* The executor's flag changes before `access enable` or `disable` is answered. */
static bool
has_access_control(const struct member *member)
{
	if (member->options.is_closed == NULL || catch_up_is_replaying(member))
		return catch_up_requires_login(member);
	return atomic_load(member->options.is_closed);
}

int
uncertified_check(const struct member *member, const char **why)
{
	/* While access control is being enabled, logins_defer() holds back the requests. */
	if (!member->options.restricts_network ||
	    access_setup_is_pending(member->options.awaits_access_control) ||
	    has_access_control(member))
		return SYNOD_OK;
	*why = knows_access_mode(member) ? UNCERTIFIED_REFUSAL : CATCHING_UP;
	return knows_access_mode(member) ? SYNOD_UNTRUSTED : SYNOD_RETRY;
}

void
uncertified_tick(struct member *member)
{
	const char *why;
	bool is_served = uncertified_check(member, &why) == SYNOD_OK;

	if (member->options.readiness != NULL)
		atomic_store(&member->options.readiness->knows_access_mode,
		             knows_access_mode(member));
	if (member->access.serves_uncertified && !is_served)
		clients_review_uncertified(member->clients);
	member->access.serves_uncertified = is_served;
}
