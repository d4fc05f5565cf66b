/* Stateful clients as the candidates of one election. */
#ifndef TESTS_SIM_LIVING_CANDIDATE_H
#define TESTS_SIM_LIVING_CANDIDATE_H

#include "tests/sim/chronicle.h"

#define CANDIDATE_PATH "/live/candidates"

struct living;
struct living_client;

struct campaigner {
	struct synod_candidate *candidate; /* NULL: none, or on_closed has been called */
	bool wait_for_yield;
	bool is_closing;
	bool is_elected;     /* between on_elected and on_deposed */
	bool is_working;     /* the work of the last term has not stopped */
	bool has_yielded;    /* in the last term */
	bool has_run_out;    /* the last term had no remaining time */
	bool has_had_turn;   /* since the faults ended */
	uint64_t elected_us; /* this and the next two: of the last term */
	uint64_t token;
	uint64_t session;
	char value[CHRONICLE_TEXT];
	uint64_t value_revision; /* the chronicle's when the value was set */
};

/* ---- living_candidate.c ---- */

void candidate_act(struct living_client *client);
/* Outside of callbacks, after CLIENT has run. */
void candidate_on_run(struct living_client *client);
/* The client's handle has been freed. */
void candidate_on_closed(struct living_client *client);

/* ---- check_candidate.c: each is called before the campaigner is updated ---- */

void check_candidate_elected(struct living_client *client, const struct synod_term *term);
void check_candidate_deposed(struct living_client *client, const struct synod_term *term,
                             int reason);
void check_candidate_closed(struct living_client *client);
/* Ask for the remaining time of the client's last term, and return whether there is any. */
bool check_candidate_leads(struct living_client *client);
void check_candidate_rivals(struct living_client *client);
void check_candidate_turn(struct living_client *client);
/* The chronicle has grown from the index FIRST on. */
void check_candidate_changes(struct living *living, size_t first);
/* Return whether a candidate has not been elected since the faults ended. */
bool check_candidate_is_turn_due(struct living *living);
/* Return true if every candidate has had its turn and one leads; otherwise set *WHY. */
bool check_candidate_has_settled(struct living *living, const char **why);

#endif
