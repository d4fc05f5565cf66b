/* Node ACLs and identities, on the fixture. */
#ifndef TESTS_UNIT_NAMESPACE_ACLS_H
#define TESTS_UNIT_NAMESPACE_ACLS_H

#include "server/namespace/acl/table.h"
#include "server/namespace/acl/view.h"
#include "tests/unit/namespace/keys.h"

#define NOBODY ""
#define ALICE                                                                                      \
	"\x92\xa6"                                                                                 \
	"digest"                                                                                   \
	"\xa7"                                                                                     \
	"alice:A"
#define BOB                                                                                        \
	"\x92\xa6"                                                                                 \
	"digest"                                                                                   \
	"\xa5"                                                                                     \
	"bob:B"
#define SUPER                                                                                      \
	"\x92\xa5"                                                                                 \
	"super"                                                                                    \
	"\xa0"

#define OPEN       "world:anyone:cdrwa"
#define ONLY_ALICE "digest:alice:A:cdrwa"

static inline void
identify(struct fixture *fixture, const char *identities)
{
	fixture->identities = slice_of(identities);
}

/* Return the packed list, which is valid until the next call. */
static inline struct slice
packed_acl(const char *text)
{
	static struct buffer packed;

	buffer_clear(&packed);
	assert_null(acl_parse(&packed, slice_of(text)));
	return buffer_slice(&packed);
}

static inline struct operation
creation_with_acl(const char *path, const char *data, const char *acl)
{
	return (struct operation){.op = OP_CREATE,
	                          .flags = OP_WITH_ACL,
	                          .path = slice_of(path),
	                          .data = data != NULL ? slice_of(data) : absent(),
	                          .acl = packed_acl(acl)};
}

static inline struct operation
acl_change(const char *path, const char *acl)
{
	return (struct operation){.op = OP_SET_ACL, .path = slice_of(path), .acl = packed_acl(acl)};
}

static inline int
create_with_acl(struct fixture *fixture, const char *path, const char *data, const char *acl)
{
	const struct operation operation = creation_with_acl(path, data, acl);

	return write_operation(fixture, &operation, NULL);
}

static inline int
set_acl(struct fixture *fixture, const char *path, const char *acl)
{
	const struct operation operation = acl_change(path, acl);

	return write_operation(fixture, &operation, NULL);
}

#endif
