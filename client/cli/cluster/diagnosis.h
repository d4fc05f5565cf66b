/* Judges what `synod doctor` has found, from what it is given alone. */
#ifndef CLIENT_CLI_DIAGNOSIS_H
#define CLIENT_CLI_DIAGNOSIS_H

#include "client/cli/cluster/here.h"
#include "client/json/verdict.h"

struct finding {
	char *subject;     /* "ensemble", a member, a process, a file: owned */
	const char *check; /* what was looked at, in a word */
	char *found;       /* owned */
	char *next;        /* owned: what to do about it; NULL: it is fine */
	char *advice;      /* owned: what may be worth doing although it is fine; or NULL */
};

struct diagnosis {
	struct finding *findings;
	size_t count, wrong_count;
};

/* Append a finding.  CHECK must be static; the other texts are copied. */
void diagnosis_add(struct diagnosis *diagnosis, const char *subject, const char *check,
                   const char *next, const char *found);
/* Append a finding that is no failure, because the operator may have intended it. */
void diagnosis_advise(struct diagnosis *diagnosis, const char *subject, const char *check,
                      const char *advice, const char *found);
void diagnosis_fini(struct diagnosis *diagnosis);

/* When the members were asked, on this machine's clock, in milliseconds since 1970. */
struct moment {
	int64_t begin_ms, end_ms;
};

/* Append findings.  The members come by their names; ARE_ALL_THERE: all that the ensemble has are
 * among those that answered. */
void diagnose_ensemble(struct diagnosis *diagnosis, const struct synod_status *status,
                       const struct verdict *verdict);
void diagnose_members(struct diagnosis *diagnosis, const struct synod_status *status,
                      const struct verdict *verdict, const struct moment *asked,
                      bool are_all_there);
void diagnose_here(struct diagnosis *diagnosis, const struct here *here);
/* The certificate of SUBJECT ends at END_S. */
void diagnose_certificate(struct diagnosis *diagnosis, const char *subject, int64_t end_s,
                          int64_t now_s);
/* Add a finding if the CA called NAME in FILE expires soon. */
void diagnose_ca(struct diagnosis *diagnosis, const char *file, const char *name, int64_t end_s,
                 int64_t now_s);

#endif
