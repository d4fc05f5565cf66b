/* The program `synod`. */
#include <unistd.h>

#include "client/cli/cli.h"
#include "client/cli/process/front.h"

int
main(int argc, char **argv)
{
	/* The first process of a container gets no signal that it has no handler for, and has to
	 * collect the orphans of all others. */
	if (getpid() == 1)
		front_begin();
	return cli_main(argc, argv);
}
