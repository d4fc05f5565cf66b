/* Answers DNS queries from a view of the catalog index, with the permissions of the user "dns". */
#include <ctype.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/log.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/dns/server.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/net/naming.h"
#include "shared/protocol/login.h"

#define RIGHTS     DNS_RIGHTS
#define WARNING_MS 60000 /* the minimum interval between warnings about denied lookups */

/* ---- selecting instances ---- */

struct ranked {
	const struct synod_instance *instance;
	double key;
};

static int
compare_ranks(const void *a, const void *b)
{
	double first = ((const struct ranked *)a)->key, second = ((const struct ranked *)b)->key;

	return first < second ? 1 : first > second ? -1 : 0;
}

/* Shuffle so that an instance's chance to be first is proportional to its weight (Efraimidis and
 * Spirakis, "Weighted random sampling with a reservoir", 2006). */
static void
shuffle(const struct synod_instance **instances, size_t count)
{
	struct ranked *ranking;

	if (count < 2)
		return;
	ranking = check_calloc(count, sizeof *ranking);
	for (size_t i = 0; i < count; i++) {
		double uniform =
			((double)(clock_random(clock_real()) >> 11) + 1) / 9007199254740993.0;

		ranking[i] = (struct ranked){instances[i], log(uniform) / instances[i]->weight};
	}
	qsort(ranking, count, sizeof *ranking, compare_ranks);
	for (size_t i = 0; i < count; i++)
		instances[i] = ranking[i].instance;
	free(ranking);
}

/* DNS names are compared without regard to letter case (RFC 4343). */
static bool
has_id(const struct synod_instance *instance, const void *id)
{
	return strcasecmp(instance->id, id) == 0;
}

static bool
has_tag(const struct synod_instance *instance, const void *tag)
{
	for (size_t i = 0; i < instance->tag_count; i++)
		if (strcasecmp(instance->tags[i], tag) == 0)
			return true;
	return false;
}

/* Return true if an instance's name lies below LABELS, as that of 10.0.0.1-80 does below 0.1-80. */
static bool
has_names_below(const struct catalog_selection *instances, const char *labels)
{
	size_t size = strlen(labels);

	for (size_t i = 0; i < instances->count; i++) {
		const char *id = instances->rows[i]->id;
		size_t id_size = strlen(id);

		if (id_size > size && id[id_size - size - 1] == '.' &&
		    strcasecmp(id + id_size - size, labels) == 0)
			return true;
	}
	return size == 0;
}

static void
keep(struct catalog_selection *selection,
     bool (*test)(const struct synod_instance *instance, const void *argument),
     const void *argument)
{
	size_t kept = 0;

	for (size_t i = 0; i < selection->count; i++)
		if (test(selection->rows[i], argument))
			selection->rows[kept++] = selection->rows[i];
	selection->count = kept;
}

/* ---- services ---- */

static void
answer_from(struct dns_query *query, const struct catalog_view *view,
            const struct catalog_service *service, const struct catalog_grant *grant,
            struct buffer *out)
{
	static const struct synod_filter healthy;
	bool is_for_one = query->name_kind == DNS_INSTANCE;
	struct catalog_selection selection = {0};

	catalog_select(view, service, grant, RIGHTS, is_for_one ? NULL : &healthy, &selection);
	if (is_for_one) {
		bool has_below = has_names_below(&selection, query->instance);

		keep(&selection, has_id, query->instance);
		/* NXDOMAIN would deny the names below this one, too (RFC 8020). */
		if (selection.count == 0 && has_below)
			query->name_kind = DNS_EMPTY_NON_TERMINAL;
	} else {
		if (query->tag[0] != '\0')
			keep(&selection, has_tag, query->tag);
		catalog_keep_usable(view, service, &selection);
		shuffle(selection.rows, selection.count);
	}
	dns_query_answer(query, selection.rows, selection.count, true, out);
	free((void *)selection.rows);
}

/* A response code cannot carry the reason, so the log does. */
static void
log_denial(struct dns *dns, const struct catalog_grant *grant, const char *service)
{
	char reason[400];

	if (dns->loop.now_ms < dns->next_warning_ms)
		return;
	dns->next_warning_ms = dns->loop.now_ms + WARNING_MS;
	catalog_explain_denial(grant, RIGHTS, service, reason, sizeof reason);
	log_warning("DNS cannot answer for service %s: %s; to allow all services, run `synod role "
	            "preset dns`",
	            service, reason);
}

static void
answer_service(struct dns *dns, struct dns_query *query, const struct catalog_view *view,
               const struct catalog_grant *grant)
{
	const struct catalog_service *service = NULL;
	char name[sizeof query->service];
	bool is_valid;

	/* The answer must not depend on the letter case of the query. */
	for (size_t i = 0; i < sizeof name; i++)
		name[i] = (char)tolower((unsigned char)query->service[i]);
	is_valid = naming_check_name(name) == NULL;
	if (is_valid)
		service = catalog_resolve_service(view, grant, RIGHTS, name);
	if (service != NULL) {
		answer_from(query, view, service, grant, &dns->out);
	} else if (!is_valid || catalog_permits(grant, RIGHTS, NULL, NULL) ||
	           catalog_permits(grant, RIGHTS, name, NULL) ||
	           catalog_permits(grant, RIGHTS, query->service, NULL)) {
		dns_query_answer(query, NULL, 0, false, &dns->out);
	} else {
		log_denial(dns, grant, name);
		dns_query_fail(query, &dns->out);
	}
}

/* ---- addresses ---- */

struct reverse_lookup {
	const struct catalog_view *view;
	const struct catalog_grant *grant;
	struct buffer names;
};

static bool
add_name(void *context, const struct catalog_instance *entry)
{
	struct reverse_lookup *lookup = context;

	/* A service with a dot has no DNS name. */
	if (strchr(entry->service, '.') == NULL && naming_check_name(entry->service) == NULL &&
	    catalog_permits_instance(lookup->grant, RIGHTS, entry) &&
	    catalog_is_usable(lookup->view, catalog_get_service(lookup->view, entry->service),
	                      entry)) {
		buffer_append(&lookup->names, entry->service, strlen(entry->service) + 1);
		buffer_append(&lookup->names, entry->instance.id, strlen(entry->instance.id) + 1);
	}
	return lookup->names.size <= UINT16_MAX; /* no response can hold more */
}

void
dns_answer(struct dns *dns, struct dns_query *query, const struct catalog_view *view)
{
	struct reverse_lookup lookup = {view, catalog_grant_of(view, LOGIN_USER_DNS), BUFFER_EMPTY};
	struct catalog_address address;

	if (query->name_kind != DNS_REVERSE) {
		answer_service(dns, query, view, lookup.grant);
		return;
	}
	CHECK(catalog_address_parse(query->address, &address));
	catalog_each_at_address(view, &address, add_name, &lookup);
	CHECK(!lookup.names.failed);
	dns_query_answer_reverse(query, buffer_slice(&lookup.names), &dns->out);
	buffer_fini(&lookup.names);
}
