/* Byte order marks and UTF-16 (RFC 2781, RFC 3629). */
#include "shared/base/text.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/error.h"

enum form {
	FORM_BYTES,
	FORM_UTF16_LITTLE,
	FORM_UTF16_BIG,
};

/* Which form BYTES have, and in *MARK_SIZE the size of their byte order mark.  Text in any other
 * form has no zero bytes: two letters with one each between them are UTF-16 without a mark. */
static enum form
form_of(struct slice bytes, size_t *mark_size)
{
	const uint8_t *b = bytes.bytes;

	*mark_size = 0;
	if (bytes.size >= 3 && memcmp(b, "\xef\xbb\xbf", 3) == 0) {
		*mark_size = 3;
		return FORM_BYTES;
	}
	if (bytes.size >= 2 && ((b[0] == 0xff && b[1] == 0xfe) || (b[0] == 0xfe && b[1] == 0xff))) {
		*mark_size = 2;
		return b[0] == 0xff ? FORM_UTF16_LITTLE : FORM_UTF16_BIG;
	}
	if (bytes.size >= 4 && b[0] && !b[1] && b[2] && !b[3])
		return FORM_UTF16_LITTLE;
	if (bytes.size >= 4 && !b[0] && b[1] && !b[2] && b[3])
		return FORM_UTF16_BIG;
	return FORM_BYTES;
}

void
text_append_character(struct buffer *text, uint32_t c)
{
	uint8_t bytes[4];
	size_t size = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
	static const uint8_t first[] = {0, 0, 0xc0, 0xe0, 0xf0};

	for (size_t i = size; i-- > 1; c >>= 6)
		bytes[i] = 0x80 | (c & 0x3f);
	bytes[0] = (uint8_t)(first[size] | c);
	buffer_append(text, bytes, size);
}

static uint32_t
unit_at(const uint8_t *bytes, bool is_big)
{
	return is_big ? (uint32_t)bytes[0] << 8 | bytes[1] : (uint32_t)bytes[1] << 8 | bytes[0];
}

static int
decode_utf16(struct slice bytes, bool is_big, struct buffer *text, unsigned *line)
{
	*line = 1;
	for (size_t at = 0; at < bytes.size; at += 2) {
		if (bytes.size - at < 2)
			return SYNOD_BAD_ARGUMENT;
		uint32_t c = unit_at(bytes.bytes + at, is_big);

		if (c >= 0xd800 && c < 0xe000) { /* half a character: the other half must follow */
			if (c >= 0xdc00 || bytes.size - at < 4)
				return SYNOD_BAD_ARGUMENT;
			at += 2;
			uint32_t low = unit_at(bytes.bytes + at, is_big);

			if (low < 0xdc00 || low >= 0xe000)
				return SYNOD_BAD_ARGUMENT;
			c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
		}
		text_append_character(text, c);
		*line += c == '\n';
	}
	return SYNOD_OK;
}

int
text_decode(struct slice bytes, struct buffer *text, unsigned *line)
{
	size_t mark_size;
	enum form form = form_of(bytes, &mark_size);
	int error = SYNOD_OK;

	*line = 1;
	if (bytes.size == mark_size)
		return SYNOD_OK;
	bytes.bytes += mark_size;
	bytes.size -= mark_size;
	if (form == FORM_BYTES)
		buffer_append(text, bytes.bytes, bytes.size);
	else
		error = decode_utf16(bytes, form == FORM_UTF16_BIG, text, line);
	return text->failed ? SYNOD_NO_MEMORY : error;
}

static struct slice
without_trailing_space(struct slice text)
{
	while (text.size > 0 && memchr(" \t\r\n", text.bytes[text.size - 1], 4) != NULL)
		text.size--;
	return text;
}

bool
text_has_cr_line_ends(struct slice text)
{
	text = without_trailing_space(text);
	return text_has_inner_cr(text) && memchr(text.bytes, '\n', text.size) == NULL;
}

bool
text_has_inner_cr(struct slice line)
{
	line = without_trailing_space(line);
	return line.size > 0 && memchr(line.bytes, '\r', line.size) != NULL;
}

void
text_erase(const char *text)
{
	if (text != NULL)
		explicit_bzero((char *)text, strlen(text));
	free((char *)text);
}
