/* Encodes and decodes the parts of URLs. */
#include "server/gateway/http/percent.h"

#include <ctype.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "shared/base/check.h"

void
percent_encode(struct buffer *out, struct slice text, const char *kept)
{
	char *end = (char *)buffer_reserve(out, (3 * text.size) + 1);

	CHECK(end != NULL);
	for (size_t i = 0; i < text.size; i++) {
		uint8_t byte = text.bytes[i];

		if (byte > 0 && byte < 0x80 && (isalnum(byte) || strchr(kept, byte) != NULL))
			*end++ = (char)byte;
		else
			end += snprintf(end, 4, "%%%02X", byte);
	}
	*end = '\0';
	out->size = (size_t)(end - (char *)out->bytes);
}

bool
percent_decode(char *text, size_t *size)
{
	bool is_valid = true;
	size_t length = 0;

	for (size_t i = 0; i < *size; i++) {
		uint8_t byte = (uint8_t)text[i], decoded;

		if (byte == '%' && *size - i > 2 &&
		    sodium_hex2bin(&decoded, 1, text + i + 1, 2, NULL, NULL, NULL) == 0) {
			byte = decoded;
			i += 2;
		} else if (byte == '%') {
			is_valid = false;
		}
		text[length++] = (char)byte;
	}
	*size = length;
	return is_valid;
}
