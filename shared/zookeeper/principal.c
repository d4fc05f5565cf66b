/* Splits, shortens and generalizes the names of principals. */
#include "shared/zookeeper/principal.h"

#include <string.h>

struct parts {
	struct slice service;
	struct slice host;  /* with the slash before it; empty if there is none */
	struct slice realm; /* with the @ before it */
};

static size_t
span_before(struct slice text, size_t at, const char *separators)
{
	while (at < text.size && strchr(separators, text.bytes[at]) == NULL)
		at++;
	return at;
}

/* Returns false unless NAME has one of the two forms, and no part is empty. */
static bool
split(struct slice name, struct parts *parts)
{
	size_t host_at = span_before(name, 0, "/@"), realm_at = span_before(name, host_at, "@");

	*parts = (struct parts){
		.service = {name.bytes, host_at},
		.host = {name.bytes + host_at, realm_at - host_at},
		.realm = {name.bytes + realm_at, name.size - realm_at},
	};
	return host_at > 0 && parts->host.size != 1 && parts->realm.size > 1 &&
	       (parts->host.size == 0 || span_before(name, host_at + 1, "/@") == realm_at) &&
	       span_before(name, realm_at + 1, "/@") == name.size;
}

static char *
append(char *out, struct slice text)
{
	memcpy(out, text.bytes, text.size);
	out[text.size] = '\0';
	return out + text.size;
}

bool
principal_is_acceptable(const char *name)
{
	struct parts parts;

	return strchr(name, '\\') == NULL && split(slice_of(name), &parts) &&
	       !slice_equal(parts.service, slice_of("WELLKNOWN"));
}

struct slice
principal_part(const char *name, unsigned number)
{
	struct parts parts;
	struct slice part;

	split(slice_of(name), &parts);
	if (number == 1)
		return parts.service;
	part = number == 0 ? parts.realm : parts.host;
	return part.size > 0 ? (struct slice){part.bytes + 1, part.size - 1} : part;
}

void
principal_shorten(const char *name, const char *local, const char *default_realm,
                  struct principal_shortening shortening, char *id)
{
	struct parts parts;
	bool is_local = split(slice_of(name), &parts) &&
	                strcmp((const char *)parts.realm.bytes + 1, default_realm) == 0;

	if (local != NULL)
		is_local = local[0] != '\0' && strpbrk(local, "/@") == NULL;
	id = append(id, local != NULL && is_local ? slice_of(local) : parts.service);
	if (!is_local || !shortening.removes_host)
		id = append(id, parts.host);
	if (!is_local || !shortening.removes_realm)
		append(id, parts.realm);
}

bool
principal_with_any_host(const char *name, char *pattern)
{
	struct parts parts;

	if (!split(slice_of(name), &parts) || parts.host.size == 0)
		return false;
	append(append(append(pattern, parts.service), slice_of("/*")), parts.realm);
	return true;
}

bool
principal_is_pattern(struct slice text)
{
	struct parts parts;

	if (span_before(text, 0, "*") == text.size)
		return true;
	return split(text, &parts) && slice_equal(parts.host, slice_of("/*")) &&
	       span_before(parts.service, 0, "*") == parts.service.size &&
	       span_before(parts.realm, 0, "*") == parts.realm.size;
}
