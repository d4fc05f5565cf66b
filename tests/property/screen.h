/*
 * Writes that stop or split members of 0.3.0.  Below feature level 3, the leaders of 0.4.0 to 0.9.0
 * logged a refusal in their place, and so does the generator.
 */
#ifndef TESTS_PROPERTY_SCREEN_H
#define TESTS_PROPERTY_SCREEN_H

#include "shared/base/buffer.h"

/* Return SYNOD_OK, or the error with which to refuse the request OP with BODY. */
int screen_write(uint8_t op, struct slice body);

#endif
