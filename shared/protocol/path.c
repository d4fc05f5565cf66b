/* The grammar of paths, and the few ways to take a path apart. */
#include "shared/protocol/path.h"

#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/utf8.h"
#include "shared/protocol/access.h"
#include "shared/protocol/quota.h"

/* The error texts in this file are stored in responses that feed the state hash.  Members of all
 * versions must produce the same bytes, so rewording one needs a new feature level. */

struct path_limits {
	size_t size, component_size;
	unsigned depth;
	const char *too_long, *component_too_long, *too_deep;
};

static const struct path_limits long_limits = {
	.size = PATH_SIZE_MAX,
	.component_size = PATH_COMPONENT_MAX,
	.depth = PATH_DEPTH_MAX,
	.too_long = "longer than 4096 bytes",
	.component_too_long = "a component is longer than 4096 bytes",
	.too_deep = "more than 256 components",
};

static const struct path_limits short_limits = {
	.size = SHORT_PATH_SIZE_MAX,
	.component_size = SHORT_PATH_COMPONENT_MAX,
	.depth = SHORT_PATH_DEPTH_MAX,
	.too_long = "longer than 1024 bytes",
	.component_too_long = "a component is longer than 255 bytes",
	.too_deep = "more than 32 components",
};

static bool
has_control(struct slice text)
{
	for (size_t i = 0; i < text.size; i++) {
		uint8_t byte = text.bytes[i];

		if (byte < 0x20 || byte == 0x7f)
			return true;
		/* U+0080 to U+009F are C2 80 to C2 9F; the text is valid UTF-8 by now. */
		if (byte == 0xc2 && text.bytes[i + 1] < 0xa0)
			return true;
	}
	return false;
}

static bool
is_dots(struct slice name)
{
	if (name.size == 0 || name.size > 2)
		return false;
	return name.bytes[0] == '.' && name.bytes[name.size - 1] == '.';
}

static const char *
component_problem(const struct path_limits *limits, struct slice name)
{
	if (name.size == 0)
		return "empty component";
	if (name.size > limits->component_size)
		return limits->component_too_long;
	if (is_dots(name))
		return "a component is \".\" or \"..\"";
	return NULL;
}

static bool
is_printable_ascii(struct slice text)
{
	for (size_t i = 0; i < text.size; i++)
		if (text.bytes[i] < 0x20 || text.bytes[i] >= 0x7f)
			return false;
	return true;
}

static const char *
text_problem(struct slice text)
{
	if (is_printable_ascii(text))
		return NULL;
	if (!utf8_is_valid(text))
		return "not valid UTF-8";
	if (text.size > 0 && memchr(text.bytes, '\r', text.size) != NULL)
		return "carriage return (from a Windows line ending?)";
	if (has_control(text))
		return "control character";
	return NULL;
}

/* The components one after the other; TEXT is valid and starts with '/'. */
static const char *
components_problem(const struct path_limits *limits, struct slice path)
{
	const uint8_t *at = path.bytes;
	const uint8_t *end = path.bytes + path.size;
	unsigned depth = 0;

	while (at < end) {
		const uint8_t *start = at + 1;
		const uint8_t *slash = memchr(start, '/', (size_t)(end - start));
		const char *problem;

		at = slash != NULL ? slash : end;
		if (at == start && at == end)
			return "trailing \"/\"";
		problem = component_problem(limits, (struct slice){start, (size_t)(at - start)});
		if (problem != NULL)
			return problem;
		if (++depth > limits->depth)
			return limits->too_deep;
	}
	return NULL;
}

static const char *
path_problem(const struct path_limits *limits, struct slice path)
{
	const char *problem;

	if (path.size == 0)
		return "empty path";
	if (path.size > limits->size)
		return limits->too_long;
	if (path.bytes[0] != '/')
		return "not absolute: does not start with \"/\"";
	if (path.size == 1)
		return NULL;
	problem = text_problem(path);
	return problem != NULL ? problem : components_problem(limits, path);
}

static int
verdict(const char *problem, const char **why)
{
	if (problem == NULL)
		return SYNOD_OK;
	if (why != NULL)
		*why = problem;
	return SYNOD_BAD_PATH;
}

int
path_check(struct slice path, const char **why)
{
	return verdict(path_problem(&long_limits, path), why);
}

int
path_check_short(struct slice path, const char **why)
{
	return verdict(path_problem(&short_limits, path), why);
}

static const char *
name_problem(const struct path_limits *limits, struct slice name)
{
	const char *problem = component_problem(limits, name);

	if (problem == NULL && memchr(name.bytes, '/', name.size) != NULL)
		problem = "\"/\" inside a name";
	if (problem == NULL)
		problem = text_problem(name);
	return problem;
}

int
path_check_component(struct slice name, const char **why)
{
	return verdict(name_problem(&long_limits, name), why);
}

int
path_check_short_component(struct slice name, const char **why)
{
	return verdict(name_problem(&short_limits, name), why);
}

/* Where the last component's '/' stands. */
static size_t
last_slash(struct slice path)
{
	size_t at = path.size;

	while (at > 0) {
		if (path.bytes[--at] == '/')
			return at;
	}
	CHECK(!"a path starts with '/'");
	return 0;
}

struct slice
path_parent(struct slice path)
{
	size_t slash;

	CHECK(!path_is_root(path));

	slash = last_slash(path);
	return (struct slice){path.bytes, slash > 0 ? slash : 1};
}

struct slice
path_name(struct slice path)
{
	size_t start = last_slash(path) + 1;

	return (struct slice){path.bytes + start, path.size - start};
}

bool
path_is_root(struct slice path)
{
	return path.size == 1 && path.bytes[0] == '/';
}

bool
path_is_within(struct slice path, struct slice ancestor)
{
	if (path_is_root(ancestor))
		return true;
	if (path.size < ancestor.size || memcmp(path.bytes, ancestor.bytes, ancestor.size) != 0)
		return false;
	return path.size == ancestor.size || path.bytes[ancestor.size] == '/';
}

bool
path_is_reserved(struct slice path)
{
	/* Asked of every path, and most begin with another letter. */
	return path.size > 1 && path.bytes[1] == 's' && path_is_within(path, slice_of("/synod"));
}

bool
path_is_administered(struct slice path)
{
	return path_is_within(path, slice_of("/synod/revoked")) ||
	       path_is_within(path, slice_of(ACCESS_PATH)) ||
	       path_is_within(path, slice_of(QUOTAS_PATH));
}

unsigned
path_depth(struct slice path)
{
	unsigned depth = 0;

	if (path_is_root(path))
		return 0;
	for (size_t i = 0; i < path.size; i++)
		depth += path.bytes[i] == '/';
	return depth;
}

void
path_join(struct buffer *out, struct slice parent, struct slice name)
{
	if (!path_is_root(parent))
		buffer_append(out, parent.bytes, parent.size);
	buffer_append(out, "/", 1);
	buffer_append(out, name.bytes, name.size);
}

/* The separator sorts before every other byte, so a node's descendants directly follow it. */
static int
rank(char byte)
{
	return byte == '/' ? 1 : byte == '\0' ? 0 : (unsigned char)byte + 1;
}

int
path_compare(const char *a, const char *b)
{
	while (*a != '\0' && *a == *b) {
		a++;
		b++;
	}
	return rank(*a) - rank(*b);
}
