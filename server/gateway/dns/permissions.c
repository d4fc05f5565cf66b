/*
 * Reports a problem in the member's status while the access rules let DNS answer for no service.
 *
 * That begins with the first lookup: a problem fails `synod doctor` and raises an alert, which an
 * unused DNS port must not do.
 */
#include "server/base/gateway_problem.h"
#include "server/gateway/catalog/grant.h"
#include "server/gateway/dns/server.h"
#include "shared/protocol/login.h"

/* `synod doctor` recognizes these by their beginning, and shows the action after the semicolon. */
static const char no_rule[] = "DNS cannot answer: the user " LOGIN_USER_DNS
			      " may not read any service; run `synod role preset dns`";
static const char no_acl[] =
	"DNS cannot answer: the ACL of /services does not give world:anyone the read permission; "
	"add it with `synod acl set`";

static const char *
find_problem(const struct catalog_view *view)
{
	const struct catalog_grant *grant = catalog_grant_of(view, LOGIN_USER_DNS);

	if (catalog_permits_some(grant, DNS_RIGHTS))
		return NULL;
	return catalog_acl_hides_all(grant) ? no_acl : no_rule;
}

static void
on_update(void *context, const struct catalog_update *update)
{
	(void)context;
	if (update->view != NULL)
		gateway_problem_set(GATEWAY_PROBLEM_DNS, find_problem(update->view));
}

void
dns_follow_permissions(struct dns *dns)
{
	const struct catalog_subscription_options rules_only = {
		.loop = &dns->loop, .service = "", .on_update = on_update};

	if (dns->subscription == NULL)
		dns->subscription = catalog_subscribe(dns->options.catalog, &rules_only);
}

void
dns_forget_permissions(struct dns *dns)
{
	catalog_unsubscribe(dns->subscription);
	dns->subscription = NULL;
	gateway_problem_set(GATEWAY_PROBLEM_DNS, NULL);
}
