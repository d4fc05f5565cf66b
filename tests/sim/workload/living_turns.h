/* A queue whose consumers wait with QUEUE watches.  No item may stay free while one waits. */
#ifndef TESTS_SIM_LIVING_TURNS_H
#define TESTS_SIM_LIVING_TURNS_H

struct living;
struct living_client;

void waiting_act(struct living_client *client);
bool waiting_has_settled(const struct living *living, const char **why);

#endif
