/* Predicts how many threads nng starts for the host's CPUs. */
#include <nng/nng.h>
#include <string.h>

#include "server/network/peer/link_transport.h"

#define TASK_THREADS_MAX 16

/* nng has two task threads and one expiry thread per CPU.  Older versions hardly limit the latter.
 */
unsigned
transport_nng_threads(unsigned cpus)
{
	unsigned expiry_max = strverscmp(nng_version(), "1.6") < 0 ? 256 : 8;

	return (2 * cpus < TASK_THREADS_MAX ? 2 * cpus : TASK_THREADS_MAX) +
	       (cpus < expiry_max ? cpus : expiry_max);
}
