/* Names of rights, and the paths of what says who has them. */
#include "shared/protocol/access.h"

#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"
#include "shared/protocol/revocation.h"

/* Of a rule's key in its name: as long as a path may be, no two are found that share one. */
#define KEY_BYTES 16

static const struct {
	const char *word;
	unsigned rights;
} words[] = {
	{"read", ACCESS_READ},       {"write", ACCESS_WRITE},
	{"create", ACCESS_CREATE},   {"delete", ACCESS_DELETE},
	{"lock", ACCESS_LOCK},       {"watch", ACCESS_WATCH},
	{"history", ACCESS_HISTORY}, {"admin", ACCESS_ADMIN},
	{"all", ACCESS_ALL},         {"none", 0},
};

#define SINGLE_RIGHTS 8

static bool
add_word(struct slice word, unsigned *rights)
{
	for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
		if (word.size == strlen(words[i].word) &&
		    strncasecmp((const char *)word.bytes, words[i].word, word.size) == 0) {
			*rights |= words[i].rights;
			return true;
		}
	return false;
}

static bool
is_between(uint8_t byte)
{
	return byte == ',' || byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

bool
access_parse(struct slice text, unsigned *rights, struct slice *wrong)
{
	size_t at = 0;

	*rights = 0;
	while (at < text.size) {
		struct slice word = {text.bytes + at, 0};

		while (at < text.size && !is_between(text.bytes[at]))
			at++;
		word.size = (size_t)(text.bytes + at - word.bytes);
		if (word.size > 0 && !add_word(word, rights)) {
			if (wrong != NULL)
				*wrong = word;
			return false;
		}
		at++;
	}
	return true;
}

const char *
access_format(unsigned rights, char text[ACCESS_TEXT_SIZE])
{
	size_t size = 0;

	for (size_t i = 0; i < SINGLE_RIGHTS; i++)
		if ((rights & words[i].rights) != 0)
			size += (size_t)snprintf(text + size, ACCESS_TEXT_SIZE - size, "%s%s",
			                         size > 0 ? "," : "", words[i].word);
	if (size == 0)
		snprintf(text, ACCESS_TEXT_SIZE, "none");
	return text;
}

static void
append_hash(struct buffer *out, struct slice bytes, size_t size)
{
	static const char digits[] = "0123456789abcdef";
	uint8_t hash[SHA256_DIGEST_LENGTH];

	SHA256(bytes.bytes, bytes.size, hash);
	for (size_t i = 0; i < size; i++) {
		const char both[] = {digits[hash[i] >> 4], digits[hash[i] & 15]};

		buffer_append(out, both, sizeof both);
	}
}

void
access_rules_path(struct buffer *out, struct slice path)
{
	buffer_append(out, ACCESS_RULES_PATH "/", sizeof ACCESS_RULES_PATH);
	append_hash(out, path, KEY_BYTES);
}

bool
access_is_rules_path(struct slice key, struct slice path)
{
	struct buffer expected = BUFFER_EMPTY;
	bool result;

	if (path.bytes == NULL || path_check_short(path, NULL) != SYNOD_OK)
		return false;
	access_rules_path(&expected, path);
	CHECK(!expected.failed);
	result = slice_equal(buffer_slice(&expected), key);
	buffer_fini(&expected);
	return result;
}

void
access_rule_path(struct buffer *out, struct slice path, struct slice subject)
{
	access_rules_path(out, path);
	buffer_append(out, "/", 1);
	buffer_append(out, subject.bytes, subject.size);
}

void
access_token_path(struct buffer *out, struct slice token)
{
	buffer_append(out, ACCESS_TOKENS_PATH "/", sizeof ACCESS_TOKENS_PATH);
	append_hash(out, token, SHA256_DIGEST_LENGTH);
}

void
access_login_write(struct buffer *out, const struct access_login *login)
{
	char revision[24];
	int size =
		snprintf(revision, sizeof revision, "/%llu", (unsigned long long)login->revision);

	buffer_append(out, login->user.bytes, login->user.size);
	if (login->revision == 0)
		return;
	buffer_append(out, revision, (size_t)size);
	if (login->token.size == 0)
		return;
	buffer_append(out, "/", 1);
	buffer_append(out, login->token.bytes, login->token.size);
}

/* Up to the next slash, which goes too. */
static struct slice
next_part(struct slice *text)
{
	const uint8_t *slash = text->size > 0 ? memchr(text->bytes, '/', text->size) : NULL;
	struct slice part = {text->bytes, slash ? (size_t)(slash - text->bytes) : text->size};
	size_t used = part.size + (slash != NULL);

	text->bytes = text->size > 0 ? text->bytes + used : NULL;
	text->size -= used;
	return part;
}

bool
access_login_read(struct slice text, struct access_login *login)
{
	struct certificate_id id;
	struct slice revision;

	*login = (struct access_login){.user = next_part(&text)};
	revision = next_part(&text);
	if (revision.size == 0 && certificate_id_parse(text, &id)) {
		login->certificate = text;
		return login->user.size <= ACCESS_NAME_MAX;
	}
	login->token = text;
	for (size_t i = 0; i < revision.size; i++) {
		unsigned digit = revision.bytes[i] - '0';

		if (digit > 9 || login->revision > (UINT64_MAX - digit) / 10)
			return false;
		login->revision = login->revision * 10 + digit;
	}
	return login->user.size <= ACCESS_NAME_MAX && login->token.size <= ACCESS_HASH_SIZE &&
	       (login->revision != 0 || (revision.size == 0 && login->token.size == 0));
}

void
access_login_path(struct buffer *out, const struct access_login *login)
{
	if (login->token.size > 0) {
		buffer_append(out, ACCESS_TOKENS_PATH "/", sizeof ACCESS_TOKENS_PATH);
		buffer_append(out, login->token.bytes, login->token.size);
		return;
	}
	buffer_append(out, ACCESS_USERS_PATH "/", sizeof ACCESS_USERS_PATH);
	buffer_append(out, login->user.bytes, login->user.size);
	buffer_append(out, "/password", 9);
}

bool
access_name_is_good(struct slice name, const char **why)
{
	static const char *const taken[] = {ACCESS_EVERYONE, ACCESS_ANONYMOUS, ACCESS_ENSEMBLE};
	const char *wrong = NULL;

	for (size_t i = 0; i < sizeof taken / sizeof taken[0]; i++)
		if (slice_equal(name, slice_of(taken[i])))
			wrong = "this name is reserved";
	if (name.size > ACCESS_NAME_MAX)
		wrong = "a name has at most 64 bytes";
	if (wrong == NULL)
		path_check_component(name, &wrong);
	if (why != NULL)
		*why = wrong;
	return wrong == NULL;
}

bool
access_hides_data(struct slice path)
{
	return path_is_within(path, slice_of(ACCESS_USERS_PATH)) &&
	       slice_equal(path_name(path), slice_of("password")) && path_depth(path) == 5;
}
