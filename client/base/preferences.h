/* What a client says about itself: its name, its site, and where planned moves may take it. */
#ifndef CLIENT_BASE_PREFERENCES_H
#define CLIENT_BASE_PREFERENCES_H

#include "client/base/credentials.h"
#include "client/synod.h"
#include "shared/protocol/client_info.h"
#include "shared/protocol/placement.h"

struct preferences {
	char site[PLACEMENT_SITE_MAX + 1];     /* empty: none */
	enum synod_moves moves;                /* not SYNOD_MOVES_DEFAULT */
	char client_name[CLIENT_NAME_MAX + 1]; /* empty: none */
};

/* Return the value for WORD, which is "off", "named" or "any"; or else SYNOD_MOVES_DEFAULT. */
enum synod_moves preferences_parse_moves(const char *word);

/*
 * Take each preference from OPTIONS (may be NULL), else from the environment, else from
 * CREDENTIALS.  Returns SYNOD_OK, or SYNOD_BAD_CONFIG with the reason in WHY, which has
 * CREDENTIALS_WHY_SIZE bytes.
 */
int preferences_find(const struct synod_extra_options *options,
                     const struct credentials *credentials, struct preferences *preferences,
                     char *why);

/* Write "PROGRAM[PID]@HOST" for this process to NAME. */
void preferences_default_name(const char *program, char name[CLIENT_NAME_MAX + 1]);

/* Take the client's name from OPTIONS (may be NULL), else from the environment, else OTHERWISE (may
 * be NULL).  Returns as preferences_find(). */
int preferences_find_name(const struct synod_extra_options *options, const char *otherwise,
                          char name[CLIENT_NAME_MAX + 1], char *why);

#endif
