/* Finds hosts by their names, aliases and addresses. */
#include "client/record/host_selection.h"

#include <strings.h>

static struct host *
find(const struct host_list *list, const char *name)
{
	return name != NULL ? host_list_find(list, name) : NULL;
}

struct host *
host_list_resolve(const struct host_list *list, const struct host_aliases *aliases,
                  const char *name)
{
	struct host *host = find(list, aliases->of_member(aliases->context, name));

	if (host == NULL)
		host = find(list, name);
	return host != NULL ? host : find(list, aliases->of_agent(aliases->context, name));
}

const char *
host_drain_subject(const struct host_list *list, const struct host_aliases *aliases,
                   const char *name)
{
	const struct host *host = host_list_resolve(list, aliases, name);
	const char *node = aliases->of_moved_drain(aliases->context, name);

	if (node == NULL || host == NULL)
		return node != NULL ? node : name;
	if (host->identity.is_member || host_has_agent(host))
		return name;
	/* A drain of its own counts, unless the other subject selects the host too. */
	return host_is_drained(host) && strcasecmp(host->identity.address, node) != 0 ? name : node;
}

struct host_selection
host_list_select(struct host_list *list, const struct host_aliases *aliases, const char *subject,
                 bool is_partial)
{
	struct host_selection selection = {subject, host_list_resolve(list, aliases, subject)};
	char ip[HOST_IP_SIZE];
	bool is_known = is_partial || host_format_ip(subject, ip) != NULL;

	for (size_t i = 0; i < list->count && !is_known; i++)
		is_known = host_is_selected(&selection, list->hosts[i]);
	if (selection.named == NULL && is_known)
		selection.named = host_list_add_address(list, subject);
	return selection;
}

static const char *
usual_spelling(const char *address, char ip[HOST_IP_SIZE])
{
	return host_format_ip(address, ip) != NULL ? ip : address;
}

bool
host_selection_has_address(const struct host_selection *selection, const char *address)
{
	char ips[2][HOST_IP_SIZE];

	return strcasecmp(usual_spelling(selection->subject, ips[0]),
	                  usual_spelling(address, ips[1])) == 0;
}

bool
host_is_selected(const struct host_selection *selection, const struct host *host)
{
	return host == selection->named ||
	       host_selection_has_address(selection, host->identity.address);
}
