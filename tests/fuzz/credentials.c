/* Any text as a file of credentials: it is taken, or refused with words. */
/* test: subject=access */
#include <stdint.h>
#include <string.h>

#include "client/base/credentials.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static struct credentials credentials;
	char why[CREDENTIALS_WHY_SIZE] = "";
	int error = credentials_parse((struct slice){bytes, size}, "/directory", &credentials, why);

	CHECK(strlen(credentials.endpoints) <= CREDENTIALS_VALUE_MAX);
	CHECK(credentials.key[0] == '\0' || credentials.key[0] == '/');
	CHECK(error == SYNOD_OK || error == SYNOD_BAD_CONFIG);
	CHECK((error == SYNOD_OK) == (why[0] == '\0'));
	return 0;
}
