/* The addresses that a member advertises to agents. */
#include "server/base/advertised.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static char texts[ADVERTISED_COUNT][ADVERTISED_SIZE];

void
advertised_set(enum advertised which, const char *text)
{
	pthread_mutex_lock(&mutex);
	snprintf(texts[which], ADVERTISED_SIZE, "%s", text);
	pthread_mutex_unlock(&mutex);
}

void
advertised_get(enum advertised which, char *text, size_t size)
{
	pthread_mutex_lock(&mutex);
	snprintf(text, size, "%s", texts[which]);
	pthread_mutex_unlock(&mutex);
}

void
advertised_combine(const char *host_of, const char *port_of, char result[MEMBER_ADDRESS_MAX + 1])
{
	snprintf(result, MEMBER_ADDRESS_MAX + 1, "%.*s%s", (int)(strrchr(host_of, ':') - host_of),
	         host_of, strrchr(port_of, ':'));
}

static bool
is_routable(const char *address)
{
	return naming_check_address(address) == NULL && !naming_host_is_any(address) &&
	       !naming_host_is_loopback(address);
}

void
advertised_add_member(char list[ADVERTISED_SIZE], const struct member_addresses *member,
                      const char *http)
{
	char address[MEMBER_ADDRESS_MAX + 1];
	const char *host = http;
	size_t used = strlen(list);

	if (naming_check_address(http) != NULL)
		return;
	if (naming_host_is_any(http))
		host = is_routable(member->clients) ? member->clients : member->peers;
	if (naming_check_address(host) != NULL || naming_host_is_any(host))
		return;
	/* The loopback address of a member on another host would lead to the wrong program. */
	if (!is_routable(host) && !member->is_self && is_routable(member->peers))
		return;
	advertised_combine(host, http, address);
	snprintf(list + used, ADVERTISED_SIZE - used, "%s%s", used > 0 ? "," : "", address);
}
