/*
 * Guesses: how many wrong passwords came from where, and for whom.
 *
 * A source (an address; of IPv6, the network of the first 64 bits) may be wrong GUESSES_SOURCE
 * times, and then once every GUESSES_SOURCE_MS.  A user may be missed GUESSES_USER times by
 * everybody together, and then once every GUESSES_USER_MS: one source alone never gets there, so
 * whoever guesses locks out only himself.  And where a user has logged in before, only what was
 * wrong there for him counts, whatever others do.
 *
 * With guesses_new_by_name(), a source has that allowance for each user, and another one for the
 * number of users that fail there.  A user counts against the second once in GUESSES_NAME_MS, so a
 * program that keeps retrying one outdated secret does not block the other users at its address.
 *
 * Memory is bounded: what weighs least is forgotten first.
 */
#ifndef SERVER_AUTH_GUESSES_H
#define SERVER_AUTH_GUESSES_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define GUESSES_SOURCE    10
#define GUESSES_SOURCE_MS 5000
#define GUESSES_NAME_MS   50000 /* so that ten users can keep failing at one source */
#define GUESSES_USER      200
#define GUESSES_USER_MS   1000

struct guesses;

struct guesses *guesses_new(uint64_t seed);
struct guesses *guesses_new_by_name(uint64_t seed);
void guesses_free(struct guesses *guesses); /* accepts NULL */

/* How long SOURCE ("HOST:PORT", or "HOST") has to wait before a password for USER is looked at; 0:
 * not at all. */
uint64_t guesses_wait_ms(struct guesses *guesses, const char *source, struct slice user,
                         uint64_t now_ms);

/* What came of one. */
void guesses_note(struct guesses *guesses, const char *source, struct slice user, bool is_right,
                  uint64_t now_ms);

#endif
