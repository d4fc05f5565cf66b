/* Chooses the login of each connection while the credentials change. */
#include "client/session/logins.h"

static void
copy(struct buffer *to, struct slice from)
{
	buffer_fini(to);
	buffer_append(to, from.bytes, from.size);
}

static bool
are_equal(const struct buffer *a, const struct buffer *b)
{
	return slice_equal(buffer_slice(a), buffer_slice(b));
}

bool
logins_init(struct logins *logins, struct slice login)
{
	copy(&logins->newest, login);
	return !logins->newest.failed;
}

void
logins_fini(struct logins *logins)
{
	buffer_fini(&logins->newest);
	buffer_fini(&logins->accepted);
	buffer_fini(&logins->sent);
}

bool
logins_update(struct logins *logins, struct buffer *login)
{
	if (login->failed || are_equal(login, &logins->newest)) {
		buffer_fini(login);
		return false;
	}
	buffer_fini(&logins->newest);
	logins->newest = *login;
	logins->is_newest_rejected = false;
	return true;
}

void
logins_choose(struct logins *logins)
{
	bool falls_back = logins->is_newest_rejected && logins->accepted.size > 0;

	copy(&logins->sent, buffer_slice(falls_back ? &logins->accepted : &logins->newest));
}

void
logins_on_accepted(struct logins *logins)
{
	copy(&logins->accepted, buffer_slice(&logins->sent));
	logins->is_newest_rejected = false; /* it may be valid by the next connection */
}

void
logins_on_rejected(struct logins *logins)
{
	if (are_equal(&logins->sent, &logins->newest))
		logins->is_newest_rejected = true;
	if (are_equal(&logins->sent, &logins->accepted))
		buffer_fini(&logins->accepted);
}

bool
logins_have_another(const struct logins *logins)
{
	return !logins->is_newest_rejected || logins->accepted.size > 0;
}

bool
logins_have_fallen_back(const struct logins *logins)
{
	return !are_equal(&logins->sent, &logins->newest);
}
