/* Makes the library's clients move during the faults, and gives members and clients their sites. */
#ifndef TESTS_SIM_MOVES_H
#define TESTS_SIM_MOVES_H

#include "tests/sim/host.h"

/* From now on until the faults end, members send MOVE to random clients (`move_every_ms`). */
void moves_begin(struct world *world);

/* Return the site of HOST, a member or a client; "": none. */
const char *moves_site_of(const struct host *host);

#endif
