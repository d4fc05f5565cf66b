/* Certificates for tests. */
#include "tests/support/certificates.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "shared/base/check.h"
#include "shared/base/error.h"

#define HOSTS "localhost,127.0.0.1,::1"

static char directory[] = "/tmp/synod-certificates-XXXXXX";
static pid_t maker;

static void
remove_all(void)
{
	char command[sizeof directory + 16];

	if (getpid() != maker)
		return;
	snprintf(command, sizeof command, "rm -rf %s", directory);
	CHECK(system(command) == 0);
}

static void
make_all(void)
{
	int64_t now_s = time(NULL);
	struct tls_order order = {.begin_s = now_s - 3600, .end_s = now_s + 86400, .hosts = NULL};

	maker = getpid();
	CHECK(mkdtemp(directory) != NULL);
	atexit(remove_all);
	order.name = "members of a test";
	certificates_make("members", order, NULL);
	order.name = "clients of a test";
	certificates_make("clients", order, NULL);
	order.use = TLS_USE_CLIENT;
	order.name = "ann";
	certificates_make("ann", order, "clients");
	order.use = TLS_USE_MEMBER;
	order.hosts = HOSTS;
	order.name = "a";
	certificates_make("a", order, "members");
	order.name = "b";
	certificates_make("b", order, "members");
}

static char *
path_of(const char *name, const char *ending)
{
	static char paths[64][sizeof directory + 64];
	static unsigned next;
	char *path = paths[next++ % 64];

	snprintf(path, sizeof paths[0], "%s/%s%s", directory, name, ending);
	return path;
}

const char *
certificates_path(const char *name)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, make_all);
	return path_of(name, "");
}

void
certificates_write(const char *name, const void *bytes, size_t size)
{
	int fd = open(path_of(name, ""), O_WRONLY | O_CREAT | O_TRUNC, 0600);

	CHECK(fd >= 0);
	CHECK(write(fd, bytes, size) == (ssize_t)size);
	close(fd);
}

void
certificates_make(const char *file, struct tls_order order, const char *authority)
{
	struct buffer certificate = BUFFER_EMPTY, key = BUFFER_EMPTY;
	char name[64], why[TLS_WHY_SIZE];

	if (authority != NULL) {
		order.authority = path_of(authority, ".crt");
		order.authority_key = path_of(authority, ".key");
	}
	CHECK(tls_issue(&order, &certificate, &key, why) == SYNOD_OK);
	snprintf(name, sizeof name, "%s.crt", file);
	certificates_write(name, certificate.bytes, certificate.size);
	snprintf(name, sizeof name, "%s.key", file);
	if (order.key == NULL)
		certificates_write(name, key.bytes, key.size);
	buffer_fini(&certificate);
	buffer_fini(&key);
}

struct tls *
certificates_use(const char *certificate, const char *authority, const char *members)
{
	struct tls_options options = {0};
	char why[TLS_WHY_SIZE];
	struct tls *tls;

	(void)certificates_path("");
	if (certificate != NULL) {
		options.certificate = path_of(certificate, ".crt");
		options.key = path_of(certificate, ".key");
	}
	if (authority != NULL)
		options.authority = path_of(authority, ".crt");
	if (members != NULL)
		options.members = path_of(members, ".crt");
	CHECK(tls_new(&options, &tls, why) == SYNOD_OK);
	return tls;
}
