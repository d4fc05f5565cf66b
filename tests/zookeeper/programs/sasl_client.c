/*
 * ZooKeeper's C client with SASL.  Usage: sasl_client HOSTS [NAME SECRET_FILE]; without a name it
 * uses Kerberos.  sasl_clients.py describes the commands.
 */
#define THREADED
#define HAVE_CYRUS_SASL_H 1
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <zookeeper/zookeeper.h>

#define PENDING 1

static atomic_int result;

static void
on_created(int error, const char *path, const void *context)
{
	(void)path, (void)context;
	result = error;
}

static void
on_data(int error, const char *data, int size, const struct Stat *stat, const void *context)
{
	(void)data, (void)size, (void)stat, (void)context;
	result = error;
}

/* After a refused login the library never completes the requests that it has queued. */
static int
run(zhandle_t *handle, const char *verb, const char *path)
{
	int error;

	result = PENDING;
	if (strcmp(verb, "create") == 0)
		error = zoo_acreate(handle, path, "", 0, &ZOO_CREATOR_ALL_ACL, ZOO_EPHEMERAL,
		                    on_created, NULL);
	else
		error = zoo_aget(handle, path, 1, on_data, NULL);
	while (error == ZOK && result == PENDING && zoo_state(handle) != ZOO_AUTH_FAILED_STATE)
		usleep(20000);
	if (zoo_state(handle) == ZOO_AUTH_FAILED_STATE)
		return ZAUTHFAILED;
	return error != ZOK ? error : result;
}

int
main(int argc, char **argv)
{
	zoo_sasl_params_t sasl = {
		.service = "zookeeper", .host = "localhost", .mechlist = "GSSAPI"};
	char verb[16], path[256];
	zhandle_t *handle;

	if (argc > 3) {
		sasl.host = "zk-sasl-md5";
		sasl.mechlist = "DIGEST-MD5";
		sasl.callbacks = zoo_sasl_make_basic_callbacks(argv[2], NULL, argv[3]);
	}
	sasl_client_init(NULL);
	handle = zookeeper_init_sasl(argv[1], NULL, 40000, NULL, NULL, 0, NULL, &sasl);
	while (handle != NULL && scanf("%15s %255s", verb, path) == 2) {
		printf("%d\n", run(handle, verb, path));
		fflush(stdout);
	}
	return 0;
}
