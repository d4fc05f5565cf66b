/* Validation of UTF-8, by the table of RFC 3629, section 4, and classes of its characters. */
#include "shared/base/utf8.h"

#include <string.h>

/* Most text is ASCII: eight bytes at a time until one is not. */
static size_t
skip_ascii(struct slice text, size_t at)
{
	uint64_t word;

	while (text.size - at >= sizeof word) {
		memcpy(&word, text.bytes + at, sizeof word);
		if ((word & UINT64_C(0x8080808080808080)) != 0)
			break;
		at += sizeof word;
	}
	while (at < text.size && text.bytes[at] < 0x80)
		at++;
	return at;
}

static bool
is_within(uint8_t byte, uint8_t low, uint8_t high)
{
	return byte >= low && byte <= high;
}

/*
 * Length of the sequence of two to four bytes at the start of BYTES, or 0.  Overlong forms,
 * surrogates and what lies above U+10FFFF all show in the range of the second byte.
 */
static size_t
sequence_size(const uint8_t *bytes, size_t available)
{
	uint8_t first = bytes[0];
	uint8_t low = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
	uint8_t high = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
	size_t size;

	if (is_within(first, 0xc2, 0xdf))
		size = 2;
	else if (is_within(first, 0xe0, 0xef))
		size = 3;
	else if (is_within(first, 0xf0, 0xf4))
		size = 4;
	else
		return 0;
	if (available < size || !is_within(bytes[1], low, high))
		return 0;
	for (size_t i = 2; i < size; i++) {
		if (!is_within(bytes[i], 0x80, 0xbf))
			return 0;
	}
	return size;
}

bool
utf8_is_valid(struct slice text)
{
	size_t at = 0;

	while ((at = skip_ascii(text, at)) < text.size) {
		size_t size = sequence_size(text.bytes + at, text.size - at);

		if (size == 0)
			return false;
		at += size;
	}
	return true;
}

size_t
utf8_character(struct slice text, uint32_t *code)
{
	size_t size;

	if (text.size == 0)
		return 0;
	*code = text.bytes[0];
	if (*code < 0x80)
		return 1;
	size = sequence_size(text.bytes, text.size);
	*code &= 0x7fu >> size;
	for (size_t i = 1; i < size; i++)
		*code = *code << 6 | (text.bytes[i] & 0x3f);
	return size;
}

/* ---- what characters do ---- */

struct range {
	uint32_t first;
	uint32_t last;
};

static bool
is_in(const struct range *ranges, size_t count, uint32_t code)
{
	for (size_t i = 0; i < count && code >= ranges[i].first; i++) {
		if (code <= ranges[i].last)
			return true;
	}
	return false;
}

bool
utf8_is_control(uint32_t code)
{
	return code < 0x20 || (code >= 0x7f && code < 0xa0);
}

/* Joiners and variation selectors: they change how the character before them looks. */
static bool
is_modifier(uint32_t code)
{
	static const struct range modifiers[] = {
		{0x180b, 0x180d}, {0x180f, 0x180f},   {0x200c, 0x200d},
		{0xfe00, 0xfe0f}, {0xe0100, 0xe01ef},
	};

	return is_in(modifiers, sizeof modifiers / sizeof modifiers[0], code);
}

static bool
shows_nothing(uint32_t code)
{
	static const struct range unseen[] = {
		{0xad, 0xad},       {0x34f, 0x34f},   {0x61c, 0x61c},     {0x115f, 0x1160},
		{0x17b4, 0x17b5},   {0x180b, 0x180f}, {0x200b, 0x200f},   {0x2028, 0x202e},
		{0x2060, 0x206f},   {0x3164, 0x3164}, {0xfe00, 0xfe0f},   {0xfeff, 0xfeff},
		{0xffa0, 0xffa0},   {0xfff0, 0xfffb}, {0x1bca0, 0x1bca3}, {0x1d173, 0x1d17a},
		{0xe0000, 0xe0fff},
	};

	return is_in(unseen, sizeof unseen / sizeof unseen[0], code);
}

bool
utf8_is_hidden(uint32_t code, uint32_t before)
{
	bool is_emoji_joined = code == 0x200d && before == 0xfe0f;

	if (!shows_nothing(code))
		return false;
	return !is_modifier(code) || before < 0x600 || (shows_nothing(before) && !is_emoji_joined);
}
