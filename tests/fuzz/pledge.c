/* Feeds arbitrary bytes to the reader of what disks have held, which members send each other. */
/* test: subject=storage */
#include <string.h>

#include "server/storage/pledge.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct pledge pledges[MEMBERS_MAX] = {0}, again[MEMBERS_MAX] = {0};
	struct buffer packed = BUFFER_EMPTY;
	unsigned count, count_again;

	if (pledges_decode((struct slice){bytes, size}, pledges, &count) != SYNOD_OK) {
		CHECK(count == 0);
		return 0;
	}
	/* What was understood is understood again. */
	pledges_encode(&packed, pledges, count);
	CHECK(pledges_decode(buffer_slice(&packed), again, &count_again) == SYNOD_OK);
	CHECK(count_again == count);
	CHECK(memcmp(pledges, again, count * sizeof *pledges) == 0);
	buffer_fini(&packed);
	return 0;
}
