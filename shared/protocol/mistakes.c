/* Detects likely mistakes in rules and quotas. */
#include "shared/protocol/mistakes.h"

#include <string.h>

#include "shared/protocol/access.h"
#include "shared/protocol/path.h"

static bool
has_outer_space(const char *name, size_t size)
{
	/* Text copied from a web page may have a no-break or a zero-width space. */
	static const char *const spaces[] = {" ", "\xc2\xa0", "\xe2\x80\x8b", "\xef\xbb\xbf"};

	for (size_t i = 0; i < sizeof spaces / sizeof spaces[0]; i++) {
		size_t width = strlen(spaces[i]);

		if (size >= width && (memcmp(name, spaces[i], width) == 0 ||
		                      memcmp(name + size - width, spaces[i], width) == 0))
			return true;
	}
	return false;
}

const char *
mistake_in_name(const char *text)
{
	if (strchr(text, '*') != NULL)
		return "'*' is not a wildcard";
	while (*text != '\0') {
		size_t size = strcspn(text, "/");

		if (has_outer_space(text, size))
			return "a name begins or ends with a space";
		text += size + (text[size] == '/');
	}
	return NULL;
}

const char *
mistake_in_rule(const char *subject, const char *path)
{
	const char *mistake = mistake_in_name(subject);

	if (mistake == NULL && path_is_reserved(slice_of(path)) &&
	    !path_is_within(slice_of(path), slice_of(LEASES_PATH)))
		return "rules have no effect in /synod, except in " LEASES_PATH;
	return mistake != NULL ? mistake : mistake_in_name(path);
}
