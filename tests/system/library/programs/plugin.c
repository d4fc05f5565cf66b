/* A plug-in that uses the library, for plugin_host.c. */
#include "tests/support/program.h"

__attribute__((visibility("default"))) int plugin_run(void);

int
plugin_run(void)
{
	struct synod *synod = program_open();
	bool goes_on = program_works(synod, "/progress/plugin");

	synod_close(synod);
	return goes_on;
}
