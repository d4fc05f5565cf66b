/* What `synod status --wait` waits for. */
#ifndef CLIENT_CLI_AWAITED_H
#define CLIENT_CLI_AWAITED_H

#include "client/cli/cluster/roll_call.h"

#define AWAITED_SIZE 512

/*
 * Return false if the ensemble is settled: every member that is meant to vote does so, is in sync
 * and serves clients.  Otherwise write to TEXT what is missing, in words that follow "waiting for".
 */
bool awaited_describe(const struct roll_call *roll_call, const struct verdict *verdict,
                      char text[AWAITED_SIZE]);

#endif
