/* Formats error messages that quote user text. */
#include "client/record/instance_error.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "client/record/check_definition.h"
#include "client/record/json_text.h"
#include "shared/base/utf8.h"

int
instance_error(char *why, int error, const char *format, ...)
{
	va_list arguments;
	size_t size;

	if (why == NULL)
		return error;
	va_start(arguments, format);
	vsnprintf(why, INSTANCE_WHY_SIZE, format, arguments);
	va_end(arguments);
	for (char *at = why; *at != '\0'; at += size) {
		uint32_t code = 0;

		size = utf8_character(slice_of(at), &code);
		if (size == 0 || utf8_is_control(code)) {
			*at = '?';
			size = 1;
		}
	}
	return error;
}

void
instance_copy_error(char *message, size_t size, const char *why)
{
	if (message != NULL && size > 0)
		snprintf(message, size, "%.*s", (int)json_text_prefix(why, size - 1).size, why);
}
