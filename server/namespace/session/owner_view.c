/* Describes a session or lease to a user. */
#include "server/namespace/session/owner_view.h"

#include "server/namespace/access/access.h"
#include "server/namespace/acl/check.h"
#include "server/namespace/session/client_record.h"
#include "server/namespace/session/session.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/protocol/acl.h"

static void
show_text(struct buffer *out, struct slice text, bool is_visible)
{
	pack_optional_string(out, is_visible && text.size > 0 ? text : (struct slice){NULL, 0});
}

void
namespace_show_owner(struct namespace *namespace, struct buffer *out, uint64_t id,
                     struct slice user, bool is_admin)
{
	const struct session *session = session_find(namespace, id);
	struct client_record record;
	bool sees_client;

	CHECK(session != NULL);

	record = client_record_of(session);
	sees_client = is_admin || (user.size > 0 && slice_equal(user, session_user(session)));
	pack_array(out, 8);
	pack_u64(out, id);
	pack_bool(out, session->is_lease);
	pack_u64(out, session->timeout_ms);
	pack_nil(out);
	pack_u64(out, record.opened_ms);
	show_text(out, session_user(session), is_admin || user.size > 0);
	show_text(out, record.info.address, sees_client);
	show_text(out, record.info.name, sees_client);
}

/* Never in a transaction, whose result must be the same at members of every release.  The snapshot
 * of a listing may name an owner that has ended. */
bool
owner_view_is_wanted(struct namespace *namespace, const struct operation *operation,
                     const struct node_stat *stat)
{
	return operation->with_owner != 0 && namespace->is_standalone_read && stat->owner != 0 &&
	       session_find(namespace, stat->owner) != NULL &&
	       acl_permits(namespace, stat->acl, ACL_READ);
}

void
owner_view_show(struct namespace *namespace, struct buffer *out, struct slice path,
                const struct node_stat *stat)
{
	namespace_show_owner(namespace, out, stat->owner, namespace->user,
	                     access_permits(namespace, ACCESS_ADMIN, path));
}
