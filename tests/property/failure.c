/* Ends the process when a property is violated. */
#include "tests/property/failure.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

struct failure *failure_record;

_Noreturn void
property_fail(const char *property, const char *format, ...)
{
	struct failure failure;
	va_list arguments;

	snprintf(failure.property, sizeof failure.property, "%s", property);
	va_start(arguments, format);
	vsnprintf(failure.text, sizeof failure.text, format, arguments);
	va_end(arguments);
	if (failure_record != NULL) {
		*failure_record = failure;
		_Exit(EXIT_FAILURE);
	}
	fprintf(stderr, "%s: %s\n", failure.property, failure.text);
	abort();
}
