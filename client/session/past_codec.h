/* Decodes the results of the operations on stored versions. */
#ifndef CLIENT_SESSION_PAST_CODEC_H
#define CLIENT_SESSION_PAST_CODEC_H

#include "client/session/result.h"

/* Return true if results of FORM (enum op_result) go to result->past. */
bool past_is_result(uint8_t form);

/* Add the result at CURSOR to OUTCOME, which may have earlier pages. */
void past_decode(struct outcome *outcome, uint8_t form, struct cursor *cursor);

#endif
