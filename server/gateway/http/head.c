/* Reads the head of a request: its line, its fields, and what they say of the body. */
#include "server/gateway/http/head.h"

#include <string.h>
#include <strings.h>

#include "server/gateway/http/percent.h"

static const struct {
	const char *name;
	enum method method;
} methods[] = {
	{"GET", METHOD_GET},   {"HEAD", METHOD_HEAD},     {"PUT", METHOD_PUT},
	{"POST", METHOD_POST}, {"DELETE", METHOD_DELETE}, {"OPTIONS", METHOD_OPTIONS},
};

bool
slice_is_word(struct slice slice, const char *word)
{
	return slice.size == strlen(word) && slice.bytes != NULL &&
	       strncasecmp((const char *)slice.bytes, word, slice.size) == 0;
}

const char *
head_method_name(enum method method)
{
	for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
		if (methods[i].method == method)
			return methods[i].name;
	return "";
}

size_t
head_size(struct slice bytes, size_t looked)
{
	const uint8_t *text = bytes.bytes;
	size_t begin = 0;

	/* Some clients send an empty line after a body (RFC 9112, 2.2). */
	while (begin + 1 < bytes.size && text[begin] == '\r' && text[begin + 1] == '\n')
		begin += 2;
	for (size_t at = looked > begin ? looked : begin; at < bytes.size; at++) {
		if (text[at] != '\n')
			continue;
		if (at == 0 || text[at - 1] != '\r' || (at >= begin + 2 && text[at - 2] == '\n'))
			return at + 1;
	}
	return 0;
}

/* The characters of a token (RFC 9110, 5.6.2). */
static bool
is_token(struct slice text)
{
	if (text.size == 0)
		return false;
	for (size_t i = 0; i < text.size; i++) {
		uint8_t c = text.bytes[i];

		if (!((c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') ||
		      (c != 0 && strchr("!#$%&'*+-.^_`|~", c) != NULL)))
			return false;
	}
	return true;
}

static struct slice
until(struct slice *rest, char end)
{
	const uint8_t *at = memchr(rest->bytes, end, rest->size);
	size_t size = at != NULL ? (size_t)(at - rest->bytes) : rest->size;
	struct slice part = {rest->bytes, size};

	size += at != NULL;
	*rest = (struct slice){rest->bytes + size, rest->size - size};
	return part;
}

static struct slice
trim(struct slice text)
{
	while (text.size > 0 && (text.bytes[0] == ' ' || text.bytes[0] == '\t')) {
		text.bytes++;
		text.size--;
	}
	while (text.size > 0 &&
	       (text.bytes[text.size - 1] == ' ' || text.bytes[text.size - 1] == '\t'))
		text.size--;
	return text;
}

/* The next line, without its end.  False: one that ends otherwise than with CR and LF, or has one
 * of them, or a zero byte, in its middle. */
static bool
take_line(struct slice *rest, struct slice *line)
{
	*line = until(rest, '\n');
	if (line->size == 0 || line->bytes[line->size - 1] != '\r')
		return false;
	line->size--;
	for (size_t i = 0; i < line->size; i++)
		if ((line->bytes[i] < ' ' && line->bytes[i] != '\t') || line->bytes[i] == 0x7f)
			return false;
	return true;
}

static size_t
scheme_size(struct slice target)
{
	static const char *const schemes[] = {"http://", "https://"};

	for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++) {
		struct slice start = {target.bytes, strlen(schemes[i])};

		if (target.size > start.size && slice_is_word(start, schemes[i]))
			return start.size;
	}
	return 0;
}

/* The authority of an absolute target replaces Host (RFC 9112, 3.2.2).  One that is empty or has
 * user information stays in the target, which is then refused (RFC 9110, 4.2). */
static void
read_target(struct slice target, struct head *head)
{
	size_t size = scheme_size(target);
	struct slice rest = {target.bytes + size, target.size - size};
	struct slice host = until(&rest, '/');

	head->target = target;
	if (size == 0 || host.size == 0 || memchr(host.bytes, '@', host.size) != NULL ||
	    memchr(host.bytes, '?', host.size) != NULL)
		return;
	head->host = host;
	if (size + host.size < target.size)
		head->target = (struct slice){rest.bytes - 1, rest.size + 1};
	else /* an empty path means "/" */
		head->target = (struct slice){host.bytes - 1, 1};
}

static unsigned
read_request_line(struct slice line, struct head *head, const char **why)
{
	struct slice method = until(&line, ' ');
	struct slice target = until(&line, ' ');

	*why = "malformed request line: expected METHOD PATH HTTP/1.1";
	if (!is_token(method) || target.size == 0)
		return 400;
	if (line.size != 8 || memcmp(line.bytes, "HTTP/", 5) != 0 || line.bytes[7] < '0' ||
	    line.bytes[7] > '9')
		return 400;
	*why = "only HTTP/1.1 and HTTP/1.0 are supported";
	if (line.bytes[5] != '1' || line.bytes[6] != '.')
		return 505;
	head->is_old = line.bytes[7] == '0';
	for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++)
		if (method.size == strlen(methods[i].name) &&
		    memcmp(method.bytes, methods[i].name, method.size) == 0)
			head->method = methods[i].method;
	read_target(target, head);
	if (head->method == METHOD_OPTIONS && slice_is_word(target, "*")) /* the server itself */
		head->target = slice_of("/");
	*why = "the request path must begin with '/'";
	if (head->target.bytes[0] != '/')
		return 400;
	*why = "the method must be GET, HEAD, PUT, POST, DELETE or OPTIONS";
	return head->method != 0 ? 0 : 501;
}

static unsigned
read_field(struct slice line, struct head *head, const char **why)
{
	unsigned index = head->field_count;
	const uint8_t *colon = memchr(line.bytes, ':', line.size);
	struct slice name, value;

	*why = "too many header fields";
	if (head->field_count == HEAD_FIELDS_MAX)
		return 431;
	*why = "malformed header field: expected NAME: VALUE on one line";
	if (colon == NULL)
		return 400;
	name = until(&line, ':');
	value = trim(line);
	if (!is_token(name))
		return 400;
	head->fields[index].name = (uint16_t)(name.bytes - head->text);
	head->fields[index].name_size = (uint16_t)name.size;
	head->fields[index].value = (uint16_t)(value.bytes - head->text);
	head->fields[index].value_size = (uint16_t)value.size;
	head->field_count++;
	return 0;
}

struct field
head_field_at(const struct head *head, unsigned index)
{
	return (struct field){
		{head->text + head->fields[index].name, head->fields[index].name_size},
		{head->text + head->fields[index].value, head->fields[index].value_size},
	};
}

struct slice
head_field(const struct head *head, const char *name)
{
	for (unsigned i = 0; i < head->field_count; i++)
		if (slice_is_word(head_field_at(head, i).name, name))
			return head_field_at(head, i).value;
	return (struct slice){NULL, 0};
}

unsigned
head_count(const struct head *head, const char *name)
{
	unsigned count = 0;

	for (unsigned i = 0; i < head->field_count; i++)
		count += slice_is_word(head_field_at(head, i).name, name);
	return count;
}

static bool
read_size(struct slice text, uint64_t *size)
{
	*size = 0;
	if (text.size == 0 || text.size > 18)
		return false;
	for (size_t i = 0; i < text.size; i++) {
		if (text.bytes[i] < '0' || text.bytes[i] > '9')
			return false;
		*size = *size * 10 + (text.bytes[i] - '0');
	}
	return true;
}

/* How long the body is (RFC 9112, 6). */
static unsigned
read_framing(struct head *head, const char **why)
{
	struct slice coding = head_field(head, "transfer-encoding");
	struct slice length = head_field(head, "content-length");

	*why = "the request has more than one Content-Length or Transfer-Encoding header";
	if (head_count(head, "content-length") > 1 || head_count(head, "transfer-encoding") > 1 ||
	    (coding.bytes != NULL && length.bytes != NULL))
		return 400;
	*why = "Content-Length is not a valid number";
	if (length.bytes != NULL && !read_size(length, &head->body_size))
		return 400;
	if (coding.bytes == NULL)
		return 0;
	*why = "Transfer-Encoding is not allowed in HTTP/1.0";
	if (head->is_old)
		return 400;
	*why = "the only supported Transfer-Encoding is chunked";
	head->has_chunks = slice_is_word(coding, "chunked");
	return head->has_chunks ? 0 : 501;
}

/* What came compressed would be stored so, and nobody would be told when it is read. */
static bool
has_plain_body(const struct head *head)
{
	for (unsigned i = 0; i < head->field_count; i++) {
		struct slice coding = head_field_at(head, i).value;

		if (slice_is_word(head_field_at(head, i).name, "content-encoding") &&
		    coding.size > 0 && !slice_is_word(coding, "identity"))
			return head->body_size == 0 && !head->has_chunks;
	}
	return true;
}

/* Is WORD in the list that all lines of the field NAME make together (RFC 9110, 5.3)? */
static bool
lists(const struct head *head, const char *name, const char *word)
{
	for (unsigned i = 0; i < head->field_count; i++) {
		struct slice words = head_field_at(head, i).value;

		while (words.size > 0 && slice_is_word(head_field_at(head, i).name, name))
			if (slice_is_word(trim(until(&words, ',')), word))
				return true;
	}
	return false;
}

/* What the fields say about the connection and the body, once the framing is known. */
static unsigned
read_meaning(struct head *head, const char **why)
{
	struct slice expect = head_field(head, "expect");

	*why = "the request must have exactly one Host header";
	if (head_count(head, "host") != 1 && !(head->is_old && head_count(head, "host") == 0))
		return 400;
	if (head->host.bytes == NULL)
		head->host = head_field(head, "host");
	head->is_last = lists(head, "connection", "close") ||
	                (head->is_old && !lists(head, "connection", "keep-alive"));
	*why = "Content-Encoding is not supported: send the body uncompressed";
	if (!has_plain_body(head))
		return 415;
	/* RFC 9110, 14.5: the part would be stored as the whole. */
	*why = "PUT with Content-Range is not supported: send the whole value";
	if (head->method == METHOD_PUT && head_count(head, "content-range") > 0)
		return 400;
	*why = "the only supported Expect value is 100-continue";
	if (expect.bytes != NULL && !slice_is_word(expect, "100-continue"))
		return 417;
	/* RFC 9110, 10.1.1: HTTP/1.0 has no interim responses. */
	head->wants_continue = expect.bytes != NULL && !head->is_old;
	return 0;
}

unsigned
head_read(struct slice bytes, struct head *head, const char **why)
{
	struct slice line = {NULL, 0};
	unsigned status;

	*head = (struct head){.text = bytes.bytes};
	*why = "header lines must end with CRLF and contain no control characters";
	while (line.size == 0)
		if (!take_line(&bytes, &line))
			return 400;
	status = read_request_line(line, head, why);
	while (status == 0) {
		if (!take_line(&bytes, &line)) {
			*why = "header lines must end with CRLF and contain no control characters";
			return 400;
		}
		if (line.size == 0)
			break;
		status = read_field(line, head, why);
	}
	if (status == 0)
		status = read_framing(head, why);
	return status != 0 ? status : read_meaning(head, why);
}

unsigned
head_read_response(struct slice bytes, struct head *head)
{
	struct slice line, version;
	const char *why;
	uint64_t status;

	*head = (struct head){.text = bytes.bytes};
	if (!take_line(&bytes, &line))
		return 0;
	version = until(&line, ' ');
	head->is_old = slice_is_word(version, "HTTP/1.0");
	if ((!head->is_old && !slice_is_word(version, "HTTP/1.1")) ||
	    !read_size(until(&line, ' '), &status) || status < 100 || status > 599)
		return 0;
	do {
		if (!take_line(&bytes, &line) ||
		    (line.size > 0 && read_field(line, head, &why) != 0))
			return 0;
	} while (line.size > 0);
	head->is_last = head->is_old || lists(head, "connection", "close");
	return read_framing(head, &why) == 0 ? (unsigned)status : 0;
}

bool
head_decode(char *text, bool is_parameter)
{
	size_t size = strlen(text);
	bool is_valid;

	for (char *plus = text; is_parameter && (plus = strchr(plus, '+')) != NULL;)
		*plus = ' ';
	is_valid = percent_decode(text, &size);
	text[size] = '\0';
	return is_valid && strlen(text) == size;
}

bool
head_decode_value(const char *name, char *value)
{
	static const char replacement[] = {'\xef', '\xbf', '\xbd'};
	bool is_note = strcmp(name, "note") == 0;

	for (char *nul = value; is_note && (nul = strstr(nul, "%00")) != NULL;)
		memcpy(nul, replacement, sizeof replacement);
	return head_decode(value, true) || is_note;
}
