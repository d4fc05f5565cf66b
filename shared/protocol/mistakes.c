/* Detects likely mistakes in rules and quotas. */
#include "shared/protocol/mistakes.h"

#include <string.h>
#include <unictype.h>

#include "shared/base/utf8.h"
#include "shared/protocol/access.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/path.h"

/* A variation selector is part of the character BEFORE it, as in many emoji. */
static bool
is_invisible(uint32_t code, uint32_t before)
{
	if (before >= 0x80 && uc_is_property_variation_selector(code) &&
	    !uc_is_property_white_space(before) &&
	    !uc_is_property_default_ignorable_code_point(before))
		return false;
	return uc_is_property_white_space(code) ||
	       uc_is_property_default_ignorable_code_point(code);
}

const char *
mistake_at_ends(const char *text)
{
	struct slice rest = slice_of(text);
	uint32_t before = '/', code = 0;

	for (size_t size; (size = utf8_character(rest, &code)) > 0; before = code) {
		rest = (struct slice){rest.bytes + size, rest.size - size};
		if ((before == '/' || rest.size == 0 || rest.bytes[0] == '/') &&
		    is_invisible(code, before))
			return "a name begins or ends with a space or another invisible character";
	}
	return nullptr;
}

const char *
mistake_in_name(const char *text)
{
	return strchr(text, '*') != NULL ? "'*' is not a wildcard" : mistake_at_ends(text);
}

const char *
mistake_in_check(const char *user, const char *path)
{
	const char *mistake = user != nullptr ? mistake_at_ends(user) : nullptr;

	return mistake != nullptr ? mistake : mistake_at_ends(path);
}

const char *
mistake_in_rule(const char *subject, const char *path)
{
	const char *mistake = mistake_in_name(subject);

	if (mistake == NULL && path_is_reserved(slice_of(path)) &&
	    !path_is_within(slice_of(path), slice_of(LEASES_PATH)))
		return "rules have no effect in /synod, except in " LEASES_PATH;
	if (mistake == NULL && kv_path_is_internal(slice_of(path)) &&
	    !path_is_within(slice_of(path), slice_of(KV_SERVICES_PATH)))
		return "rules have no effect here: the Consul key NAME has the permissions of "
		       "/NAME";
	return mistake != NULL ? mistake : mistake_in_name(path);
}
