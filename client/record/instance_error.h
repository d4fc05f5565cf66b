/* Error messages of this folder. */
#ifndef CLIENT_RECORD_INSTANCE_ERROR_H
#define CLIENT_RECORD_INSTANCE_ERROR_H

#include <stddef.h>

/* Format a message into WHY (INSTANCE_WHY_SIZE bytes, or NULL), and return ERROR.  The message is
 * valid UTF-8 without control characters, whatever user text it quotes. */
__attribute__((format(printf, 3, 4))) int instance_error(char *why, int error, const char *format,
                                                         ...);

/* Copy WHY to a caller's MESSAGE of SIZE bytes, which may be NULL. */
void instance_copy_error(char *message, size_t size, const char *why);

#endif
