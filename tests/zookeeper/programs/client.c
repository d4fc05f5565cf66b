/* Calls of ZooKeeper's C client.  Usage: client HOSTS ROOT.  Exits with 75 if it is disconnected.
 */
#define THREADED
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <zookeeper/zookeeper.h>

#define CONNECTION_LOST          75
#define PIPELINE                 500
#define EXPECT(actual, expected) expect(#actual, (actual), (expected))

static sem_t connected, notified, completed;
static atomic_int last_event, reads_in_order;

static void
expect(const char *what, long long actual, long long expected)
{
	if (actual == expected)
		return;
	fprintf(stderr, "%s is %lld, not %lld\n", what, actual, expected);
	_Exit(actual == ZCONNECTIONLOSS ? CONNECTION_LOST : 1);
}

static void
on_event(zhandle_t *handle, int type, int state, const char *path, void *context)
{
	(void)handle, (void)path, (void)context;
	if (type != ZOO_SESSION_EVENT) {
		last_event = type;
		sem_post(&notified);
	} else if (state == ZOO_CONNECTED_STATE) {
		sem_post(&connected);
	} else {
		_Exit(CONNECTION_LOST);
	}
}

static zhandle_t *
connect_to(const char *hosts)
{
	zhandle_t *handle = zookeeper_init(hosts, on_event, 30000, NULL, NULL, 0);

	EXPECT(handle != NULL, 1);
	sem_wait(&connected);
	return handle;
}

static int
create(zhandle_t *handle, const char *path, int mode)
{
	return zoo_create(handle, path, "v", 1, &ZOO_OPEN_ACL_UNSAFE, mode, NULL, 0);
}

static void
check_nodes(zhandle_t *handle)
{
	struct String_vector children;
	struct Stat stat;
	char text[64];
	int size = sizeof text;

	EXPECT(zoo_create2(handle, "/n-", NULL, -1, &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL_SEQUENTIAL,
	                   text, sizeof text, &stat),
	       ZOK);
	EXPECT(strcmp(text, "/n-0000000000") == 0, 1);
	EXPECT(stat.ephemeralOwner, zoo_client_id(handle)->client_id);
	EXPECT(zoo_get(handle, "/n-0000000000", 0, text, &size, &stat), ZOK);
	EXPECT(size, -1);
	EXPECT(create(handle, "/box", ZOO_CONTAINER), ZOK);
	EXPECT(create(handle, "/box", ZOO_PERSISTENT), ZNODEEXISTS);
	EXPECT(zoo_create_ttl(handle, "/ttl", "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT_WITH_TTL,
	                      3600000, NULL, 0),
	       ZOK);
	EXPECT(zoo_get_children2(handle, "/", 0, &children, &stat), ZOK);
	EXPECT(children.count, 3);
	EXPECT(stat.cversion, 3);
	deallocate_String_vector(&children);
}

static void
check_watches(zhandle_t *handle)
{
	struct Stat stat;

	EXPECT(zoo_exists(handle, "/w", 1, &stat), ZNONODE);
	EXPECT(create(handle, "/w", ZOO_PERSISTENT), ZOK);
	sem_wait(&notified);
	EXPECT(last_event, ZOO_CREATED_EVENT);
	EXPECT(zoo_exists(handle, "/w", 1, &stat), ZOK);
	EXPECT(zoo_delete(handle, "/w", 0), ZOK);
	sem_wait(&notified);
	EXPECT(last_event, ZOO_DELETED_EVENT);
}

static void
check_multi(zhandle_t *handle)
{
	zoo_op_result_t results[3];
	zoo_op_t operations[3];
	struct Stat stat;

	zoo_create_op_init(&operations[0], "/m", "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0);
	zoo_set_op_init(&operations[1], "/m", "x", 1, 0, &stat);
	zoo_check_op_init(&operations[2], "/m", 0);
	EXPECT(zoo_multi(handle, 3, operations, results), ZBADVERSION);
	EXPECT(results[2].err, ZBADVERSION);
	zoo_check_op_init(&operations[2], "/m", 1);
	EXPECT(zoo_multi(handle, 3, operations, results), ZOK);
	EXPECT(stat.version, 1);
}

static void
on_written(int error, const struct Stat *stat, const void *context)
{
	(void)stat, (void)context;
	EXPECT(error, ZOK);
}

static void
on_read(int error, const struct Stat *stat, const void *context)
{
	(void)context;
	EXPECT(error, ZOK);
	EXPECT(stat->version, ++reads_in_order);
	if (stat->version == PIPELINE)
		sem_post(&completed);
}

static void
check_pipeline(zhandle_t *handle)
{
	EXPECT(create(handle, "/p", ZOO_PERSISTENT), ZOK);
	for (int version = 0; version < PIPELINE; version++) {
		EXPECT(zoo_aset(handle, "/p", "", 0, version, on_written, NULL), ZOK);
		EXPECT(zoo_aexists(handle, "/p", 0, on_read, NULL), ZOK);
	}
	sem_wait(&completed);
}

static void
check_acl(zhandle_t *handle)
{
	struct ACL_vector acl;
	struct Stat stat;

	EXPECT(zoo_set_acl(handle, "/p", -1, &ZOO_CREATOR_ALL_ACL), ZINVALIDACL);
	EXPECT(zoo_add_auth(handle, "digest", "ann:secret", 10, NULL, NULL), ZOK);
	EXPECT(zoo_set_acl(handle, "/p", 0, &ZOO_CREATOR_ALL_ACL), ZOK);
	EXPECT(zoo_get_acl(handle, "/p", &acl, &stat), ZOK);
	EXPECT(acl.count == 1 && strncmp(acl.data[0].id.id, "ann:", 4) == 0, 1);
	deallocate_ACL_vector(&acl);
}

int
main(int argc, char **argv)
{
	zhandle_t *outer, *inner;
	char chroot[512];

	EXPECT(argc, 3);
	sem_init(&connected, 0, 0);
	sem_init(&notified, 0, 0);
	sem_init(&completed, 0, 0);
	zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
	outer = connect_to(argv[1]);
	snprintf(chroot, sizeof chroot, "%s%s", argv[1], argv[2]);
	inner = connect_to(chroot);
	EXPECT(create(inner, "/", ZOO_PERSISTENT), ZOK);
	check_nodes(inner);
	check_watches(inner);
	check_multi(inner);
	check_pipeline(inner);
	check_acl(inner);
	snprintf(chroot, sizeof chroot, "%s/p", argv[2]);
	EXPECT(zoo_set(outer, chroot, "", 0, -1), ZNOAUTH);
	EXPECT(zookeeper_close(inner), ZOK);
	EXPECT(zookeeper_close(outer), ZOK);
	return 0;
}
