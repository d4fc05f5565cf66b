/* How a member reports that it has lost files of its data directory, in its status and errors. */
#ifndef SHARED_PROTOCOL_MISSING_FILES_H
#define SHARED_PROTOCOL_MISSING_FILES_H

#include <stdbool.h>
#include <string.h>

/* Clients recognize the state by this text, so it must not change. */
#define MISSING_FILES "files of the data directory were deleted, moved or replaced"

#define MISSING_FILES_ADVICE                                                                       \
	"move them back, or run `synod backup FILE` before you stop or restart the member; see "   \
	"DAMAGE in synodd(8)"

/* TEXT is a member's problem or error message, or NULL. */
static inline bool
missing_files_are_reported(const char *text)
{
	return text != NULL && strstr(text, MISSING_FILES) != NULL;
}

#endif
