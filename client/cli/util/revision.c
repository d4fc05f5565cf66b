/* Raises the revision as far as the ensemble allows. */
#include "client/cli/util/revision.h"

#define MARGIN_DIVISOR 32

int
revision_raise_with_margin(struct synod *synod, uint64_t least, uint64_t margin, uint64_t *asked,
                           struct synod_result **result)
{
	for (;; margin /= MARGIN_DIVISOR) {
		int error;

		*asked = least + margin;
		*result = NULL;
		error = synod_revision_raise(synod, *asked, NULL, result);
		if (error != SYNOD_BAD_ARGUMENT || margin == 0)
			return error;
		synod_result_free(*result);
	}
}
