/* The disk of a member is put back to an earlier state, once the others know what it held. */
#ifndef TESTS_SIM_PUT_BACK_H
#define TESTS_SIM_PUT_BACK_H

#include "server/paxos/message.h"
#include "tests/sim/world.h"

struct put_back;

struct put_back *put_back_new(struct world *world);
void put_back_free(struct put_back *put_back);

/* Once in the life of WORLD, if its options say so. */
void put_back_begin(struct put_back *put_back);

/* HOST, which has lost its disk or has an older one, sends MESSAGE: it must not take part. */
void put_back_on_message(const struct host *host, const struct paxos_message *message);
/* Return true if the member has not noticed yet, and may still be waiting for its links, which
 * have been free of faults since SINCE_US. */
bool put_back_is_pending(const struct put_back *put_back, uint64_t since_us);
/* Everything has come to its end: the member has noticed, and all links carry high-water marks. */
void put_back_at_end(const struct put_back *put_back);

#endif
