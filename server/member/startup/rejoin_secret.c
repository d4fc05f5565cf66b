/* Derives the key from the join secret, and proofs from the key. */
#include "server/member/startup/rejoin_secret.h"

#include <sodium.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/text.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

static bool
is_blank(uint8_t byte)
{
	return byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

static struct slice
trim(struct slice text)
{
	if (text.size >= 3 && memcmp(text.bytes, BYTE_ORDER_MARK, 3) == 0)
		text = (struct slice){text.bytes + 3, text.size - 3};
	while (text.size > 0 && is_blank(text.bytes[0]))
		text = (struct slice){text.bytes + 1, text.size - 1};
	while (text.size > 0 && is_blank(text.bytes[text.size - 1]))
		text.size--;
	return text;
}

const char *
rejoin_secret_parse(struct slice text, uint8_t key[REJOIN_KEY_SIZE])
{
	struct slice secret = trim(text);

	if (text.size > 0 && memchr(text.bytes, 0, text.size) != NULL)
		return TEXT_NOT_UTF8;
	if (secret.size < REJOIN_SECRET_MIN || text.size > REJOIN_SECRET_MAX)
		return "the secret must have 16 to 1024 bytes";
	for (size_t i = 0; i < secret.size; i++)
		if (secret.bytes[i] < ' ')
			return "the secret must be one line of ASCII or UTF-8 text";
	crypto_generichash(key, REJOIN_KEY_SIZE, secret.bytes, secret.size, NULL, 0);
	return NULL;
}

void
rejoin_secret_prove(const uint8_t key[REJOIN_KEY_SIZE], const struct operation *rejoin,
                    uint8_t proof[REJOIN_PROOF_SIZE])
{
	struct buffer fields = BUFFER_EMPTY;

	pack_string(&fields, rejoin->member);
	pack_binary(&fields, rejoin->disk);
	pack_u64(&fields, rejoin->member_id);
	CHECK(!fields.failed);
	crypto_generichash(proof, REJOIN_PROOF_SIZE, fields.bytes, fields.size, key,
	                   REJOIN_KEY_SIZE);
	buffer_fini(&fields);
}
