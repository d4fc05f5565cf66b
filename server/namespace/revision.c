/* The offset between slots and revisions. */
#include "server/namespace/revision.h"

#include "server/namespace/state.h"

uint64_t
namespace_revision_offset(const struct namespace *namespace)
{
	(void)namespace;
	return 0;
}

uint64_t
namespace_applied_revision(const struct namespace *namespace)
{
	return namespace->applied + namespace_revision_offset(namespace);
}

uint64_t
revision_of_command(const struct namespace *namespace)
{
	return namespace->slot + namespace_revision_offset(namespace);
}
