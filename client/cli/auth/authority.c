/* Certificates and the files around them. */
#include "client/cli/auth/authority.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/auth/issued.h"
#include "client/cli/auth/rejoin_config.h"
#include "client/cli/util/files.h"
#include "client/cli/util/memory.h"
#include "shared/base/array.h"
#include "shared/base/error.h"
#include "shared/net/endpoints.h"

#define DAY_S       86400
#define AUTHORITY_S (INT64_C(3650) * DAY_S)
#define SKEW_S      DAY_S /* clocks of other machines may be so late */

const char *const authority_cas[AUTHORITY_CA_COUNT] = {"members", "clients"};

/* ---- members as they are named ---- */

static bool
is_taken(const struct place_of_member *members, unsigned count, const char *host, unsigned port)
{
	for (unsigned i = 0; i < count; i++)
		if (strcmp(members[i].host, host) == 0 &&
		    (members[i].port == port || members[i].peer_port == port))
			return true;
	return false;
}

/* The port for members is the next one that nobody on the same host has. */
static void
choose_ports(struct place_of_member *members, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		unsigned port = members[i].port < 65535 ? members[i].port + 1 : 1024;

		while (is_taken(members, count, members[i].host, port))
			port = port < 65535 ? port + 1 : 1024;
		members[i].peer_port = port;
	}
}

/* NULL, or what is wrong. */
static const char *
read_member(char *word, struct place_of_member *member)
{
	char *equals = strchr(word, '='), *colon;
	char address[MEMBER_ADDRESS_MAX + 8];
	const char *wrong;

	if (equals == NULL)
		return "must be NAME=HOST:PORT";
	*equals = '\0';
	wrong = naming_check_name(word);
	if (wrong != NULL)
		return wrong;
	snprintf(member->name, sizeof member->name, "%s", word);
	if (strlen(equals + 1) + sizeof ENDPOINT_PORT_DEFAULT > MEMBER_ADDRESS_MAX)
		return "the address is too long";
	colon = strrchr(equals + 1, ':');
	snprintf(address, sizeof address, "%s%s", equals + 1,
	         colon == NULL || colon[strspn(colon, ":0123456789")] != '\0'
	                 ? ":" ENDPOINT_PORT_DEFAULT
	                 : "");
	wrong = naming_check_address(address);
	if (wrong != NULL)
		return wrong;
	if (naming_host_is_any(address))
		return "give an address that other machines can reach";
	if (naming_port_is_free(address))
		return "the client port must be between 1 and 65535";
	colon = strrchr(address, ':');
	member->port = (unsigned)atoi(colon + 1);
	snprintf(member->host, sizeof member->host, "%.*s", (int)(colon - address), address);
	return NULL;
}

/* Return all values of a repeatable OPTION, separated by commas, or NULL.  The caller frees it. */
static char *
join_values(const struct cli *cli, enum option_name option)
{
	const char *values[OPTION_REPEAT_MAX];
	size_t count = options_list(&cli->options, option, values);
	char *text = count > 0 ? must_copy(values[0]) : NULL;

	for (size_t i = 1; i < count; i++) {
		char *longer = must_format("%s,%s", text, values[i]);

		free(text);
		text = longer;
	}
	return text;
}

/* Append the hosts of --san to those of MEMBER.  Return false after a usage error. */
static bool
read_hosts(const struct cli *cli, const char *hosts, struct place_of_member *member)
{
	const char *rest = hosts;
	size_t used = (size_t)snprintf(member->hosts, sizeof member->hosts, "%s", member->host);

	while (rest != NULL) {
		int size = (int)strcspn(rest, ",");
		char *address = must_format("%.*s:1", size, rest);
		bool is_host =
			naming_check_address(address) == NULL && !naming_host_is_any(address);

		free(address);
		if (!is_host) {
			cli_usage(cli,
			          "--san: '%.*s' must be a host name, an IPv4 address or an [IPv6] "
			          "address, without a port",
			          size, rest);
			return false;
		}
		/* A renewal reads the hosts back in this form, into a buffer of the same size. */
		used += (size_t)snprintf(member->hosts + used, sizeof member->hosts - used,
		                         ", %.*s", size, rest);
		if (used >= sizeof member->hosts) {
			cli_usage(cli,
			          "--san: the hosts of a certificate can have at most %zu bytes",
			          sizeof member->hosts - 1);
			return false;
		}
		rest = rest[size] != '\0' ? rest + size + 1 : NULL;
	}
	return true;
}

unsigned
authority_read_members(const struct cli *cli, struct place_of_member members[AUTHORITY_MEMBERS_MAX])
{
	char *copy = join_values(cli, OPTION_MEMBER), *rest = copy, *word;
	char *hosts = join_values(cli, OPTION_SAN);
	unsigned count = 0;

	memset(members, 0, AUTHORITY_MEMBERS_MAX * sizeof *members);
	while ((word = strsep(&rest, ",")) != NULL) {
		char *whole = must_copy(word);
		const char *wrong = count < AUTHORITY_MEMBERS_MAX
		                            ? read_member(word, &members[count])
		                            : "an ensemble can have at most seven voters";

		for (unsigned i = 0; i < count && wrong == NULL; i++)
			if (strcmp(members[i].name, members[count].name) == 0)
				wrong = "another member has this name";
		if (wrong == NULL &&
		    is_taken(members, count, members[count].host, members[count].port))
			wrong = "another member has this address";
		if (wrong != NULL)
			cli_usage(cli, "--member: '%s': %s", whole, wrong);
		free(whole);
		if (wrong != NULL || !read_hosts(cli, hosts, &members[count])) {
			count = 0;
			break;
		}
		count++;
	}
	free(copy);
	free(hosts);
	choose_ports(members, count);
	return count;
}

/* ---- files ---- */

int
authority_make_directory(const char *path)
{
	return mkdir(path, 0700) == 0 || errno == EEXIST ? 0 : cli_fail_system(path, errno);
}

/* The steps of a CA rotation rely on the order in which files reach the disk. */
static void
sync_parent(const char *path)
{
	char *copy = must_copy(path);
	int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd >= 0) {
		fsync(fd);
		close(fd);
	}
	free(copy);
}

/* The file is replaced by a rename, so that a reader never sees half of it.  A
 * symbolic link stays: the file that it points to is replaced. */
int
authority_write_file(const char *path, const void *bytes, size_t size)
{
	char *resolved = realpath(path, NULL);
	const char *target = resolved != NULL ? resolved : path;
	char *draft = must_format("%s.new", target);
	struct stat status;
	int fd = -1, code = 0;

	if (lstat(target, &status) == 0 && !S_ISREG(status.st_mode)) {
		code = cli_refuse(path, SYNOD_EXISTS, "not a regular file",
		                  "remove it, or point the link to a regular file");
	} else {
		unlink(draft); /* others may be able to read an earlier one */
		fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
		if (fd < 0 || write(fd, bytes, size) != (ssize_t)size || fsync(fd) != 0 ||
		    rename(draft, target) != 0)
			code = cli_fail_system(path, errno != 0 ? errno : EIO);
		else
			sync_parent(target);
	}
	if (fd >= 0)
		close(fd);
	free(draft);
	free(resolved);
	return code;
}

int
authority_copy_file(const char *from, const char *to)
{
	uint8_t *bytes;
	size_t size;
	int code;

	if (files_read(from, 1, &bytes, &size) != FILES_READ)
		return cli_fail_system(from, errno != 0 ? errno : EIO);
	code = authority_write_file(to, bytes, size);
	if (size > 0)
		explicit_bzero(bytes, size); /* it may be a key */
	free(bytes);
	return code;
}

static bool
is_empty(const char *directory)
{
	DIR *entries = opendir(directory);
	struct dirent *entry;
	bool is_empty = true;

	while (entries != NULL && is_empty && (entry = readdir(entries)) != NULL)
		is_empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
	if (entries != NULL)
		closedir(entries);
	return is_empty;
}

char *
authority_certificate(const char *directory, const char *name)
{
	return must_format("%s/%s/%s.crt", directory, name, name);
}

static int
compare_names(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

char **
authority_names(const char *directory)
{
	DIR *entries = opendir(directory);
	struct dirent *entry;
	size_t count = 0, capacity = 0;
	char **names = NULL;

	ARRAY_RESERVE(names, capacity, 1);
	while (entries != NULL && (entry = readdir(entries)) != NULL) {
		char *path = authority_certificate(directory, entry->d_name);

		ARRAY_RESERVE(names, capacity, count + 2);
		if (entry->d_name[0] != '.' && access(path, F_OK) == 0)
			names[count++] = must_copy(entry->d_name);
		free(path);
	}
	if (entries != NULL)
		closedir(entries);
	qsort(names, count, sizeof *names, compare_names);
	names[count] = NULL;
	return names;
}

void
authority_names_free(char **names)
{
	for (size_t i = 0; names[i] != NULL; i++)
		free(names[i]);
	free(names);
}

char *
authority_quote(const char *path)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
				    "/._-+,:@%=";
	char *quoted, *to;

	if (path[0] != '\0' && path[strspn(path, plain)] == '\0')
		return must_copy(path);
	quoted = to = must_calloc(4 * strlen(path) + 3, 1);
	*to++ = '\'';
	for (; *path != '\0'; path++) {
		if (*path == '\'')
			to = stpcpy(to, "'\\''");
		else
			*to++ = *path;
	}
	*to++ = '\'';
	return quoted;
}

/* ---- issuing ---- */

int64_t
authority_end_s(unsigned days)
{
	return time(NULL) + (int64_t)days * DAY_S;
}

const char *
authority_role_of(const char *ca_name)
{
	for (size_t i = 0; i < AUTHORITY_CA_COUNT; i++) {
		char prefix[32];
		int length = snprintf(prefix, sizeof prefix, "Synod %s ", authority_cas[i]);

		if (strncmp(ca_name, prefix, (size_t)length) == 0)
			return authority_cas[i];
	}
	return NULL;
}

bool
authority_is_from_former_ca(const char *directory, const struct tls_facts *facts)
{
	const char *whose = authority_role_of(facts->issuer);
	char *path = must_format("%s/authority/%s.crt", directory, whose != NULL ? whose : "");
	char why[TLS_WHY_SIZE];
	struct tls_facts ca;
	bool is_former = whose != NULL && tls_look(path, &ca, why) == SYNOD_OK &&
	                 strcmp(ca.name, facts->issuer) != 0;

	free(path);
	return is_former;
}

/* PATH.crt, and PATH.key unless ORDER has one. */
static int
issue(const char *directory, const struct tls_order *order, const char *path)
{
	struct buffer certificate = BUFFER_EMPTY, key = BUFFER_EMPTY;
	char *certificate_path = must_format("%s.crt", path);
	char *key_path = must_format("%s.key", path);
	char why[TLS_WHY_SIZE];
	int error = tls_issue(order, &certificate, &key, why), code = 0;

	if (error != SYNOD_OK)
		code = cli_refuse(order->name, error, why,
		                  "certificates must be issued in the directory that `synod init` "
		                  "created, by the user that owns it; see --dir");
	if (code == 0) /* an earlier release kept no copy */
		code = issued_record(directory, certificate_path);
	if (code == 0 && order->key == NULL)
		code = authority_write_file(key_path, key.bytes, key.size);
	if (code == 0)
		code = authority_write_file(certificate_path, certificate.bytes, certificate.size);
	if (code == 0)
		code = issued_record(directory, certificate_path);
	if (key.size > 0)
		explicit_bzero(key.bytes, key.size);
	buffer_fini(&certificate);
	buffer_fini(&key);
	free(certificate_path);
	free(key_path);
	return code;
}

int
authority_create_ca(const char *directory, const char *whose, unsigned mark, const char *stem)
{
	char *name = must_format("Synod %s %06x", whose, mark);
	const struct tls_order order = {.use = TLS_USE_AUTHORITY,
	                                .name = name,
	                                .begin_s = time(NULL) - SKEW_S,
	                                .end_s = time(NULL) + AUTHORITY_S};
	int code = issue(directory, &order, stem);

	free(name);
	return code;
}

static int
found_one(const char *directory, const char *whose, unsigned mark)
{
	char *path = must_format("%s/authority/%s", directory, whose);
	int code = authority_create_ca(directory, whose, mark, path);

	free(path);
	return code;
}

static int
write_gitignore(const char *directory)
{
	static const char text[] = "# This directory contains private keys.\n*\n";
	char *path = must_format("%s/.gitignore", directory);
	int code = authority_write_file(path, text, sizeof text - 1);

	free(path);
	return code;
}

int
authority_found(const char *directory)
{
	char *path = must_format("%s/authority", directory);
	unsigned mark = 0;
	int code = authority_make_directory(directory);

	if (code == 0 && !is_empty(directory))
		code = cli_refuse(directory, SYNOD_EXISTS, "the directory is not empty",
		                  "choose a new directory; use `synod cert` to add to one that "
		                  "`synod init` created");
	if (code == 0)
		code = write_gitignore(directory);
	if (code == 0)
		code = authority_make_directory(path);
	/* Ensembles are told apart by it, where a certificate is refused. */
	if (code == 0 && getrandom(&mark, 3, 0) != 3)
		code = cli_fail_system("getrandom", errno);
	if (code == 0)
		code = found_one(directory, "members", mark);
	if (code == 0)
		code = found_one(directory, "clients", mark);
	free(path);
	return code;
}

/* NAME with its certificate by the authority WHOSE, and that of members to know them by. */
static int
add(const char *directory, const char *name, const char *whose, struct tls_order order, bool is_new)
{
	char *place = must_format("%s/%s", directory, name);
	char *path = must_format("%s/%s", place, name);
	char *authority = must_format("%s/authority/%s.crt", directory, whose);
	char *authority_key = must_format("%s/authority/%s.key", directory, whose);
	char *members = must_format("%s/authority/members.crt", directory);
	char *copy = must_format("%s/members.crt", place);
	int code = 0;

	order.name = name;
	order.authority = authority;
	order.authority_key = authority_key;
	order.begin_s = time(NULL) - SKEW_S;
	if (strcmp(name, "authority") == 0)
		code = cli_refuse(name, SYNOD_EXISTS, "this name is reserved for the CA directory",
		                  "choose another name");
	else if (strcmp(name, "members") == 0 ||
	         (order.use == TLS_USE_MEMBER && strcmp(name, "clients") == 0))
		code = cli_refuse(name, SYNOD_EXISTS, "this name is reserved for the CA's file",
		                  "choose another name");
	else if (access(authority_key, R_OK) != 0)
		code = cli_refuse(directory, SYNOD_NOT_FOUND, "no CA found in this directory",
		                  "use --dir to give the directory that `synod init` created");
	else if (is_new && mkdir(place, 0700) != 0)
		code = errno == EEXIST ? cli_refuse(place, SYNOD_EXISTS,
		                                    "a certificate with this name already exists",
		                                    "extend it with `synod cert renew`, or use "
		                                    "--force to replace it and its key")
		                       : cli_fail_system(place, errno);
	if (code == 0) {
		code = issue(directory, &order, path);
		if (code != 0 && is_new)
			rmdir(place); /* or the name could never be issued */
	}
	if (code == 0)
		code = authority_copy_file(members, copy);
	free(place);
	free(path);
	free(authority);
	free(authority_key);
	free(members);
	free(copy);
	return code;
}

/* ---- members ---- */

static char *
configuration_of(const struct place_of_member *member, const char *peers)
{
	char *line = peers != NULL ? must_format("peers = \"%s\"\n"
	                                         "owner = \"admin\"\n",
	                                         peers)
	                           : must_copy("");
	char *text = must_format(
		"# Member '%s' of an ensemble that uses TLS. See synod.conf(5) for the settings.\n"
		"# ${SYNOD_CONFIG_DIR} is the directory of this file. It also holds the files "
		"named below.\n"
		"name = \"%s\"\n"
		"%sclients = \"%s:%u\"\n"
		"data = \"${SYNOD_CONFIG_DIR}/data\"\n\n"
		"tls = on\n"
		"tls_certificate = \"%s.crt\"\n"
		"tls_key = \"%s.key\"\n"
		"tls_members = \"members.crt\"\n"
		"tls_clients = \"clients.crt\"\n"
		"# Also accept clients that have a password or token but no certificate:\n"
		"#tls_passwords = on\n\n"
		"# Serve the console, metrics and HTTP API to clients with a certificate:\n"
		"#http = \"%s:7480\"\n",
		member->name, member->name, line, member->host, member->port, member->name,
		member->name, member->host);

	free(line);
	return text;
}

static int
write_member(const char *directory, const struct place_of_member *member, const char *peers,
             unsigned days, bool is_new)
{
	const struct tls_order order = {
		.use = TLS_USE_MEMBER, .hosts = member->hosts, .end_s = authority_end_s(days)};
	char *clients = must_format("%s/authority/clients.crt", directory);
	char *copy = must_format("%s/%s/clients.crt", directory, member->name);
	char *file = must_format("%s/%s/synod.conf", directory, member->name);
	char *text = configuration_of(member, peers);
	int code = add(directory, member->name, "members", order, is_new);

	if (code == 0)
		code = authority_copy_file(clients, copy);
	if (code == 0)
		code = rejoin_config_append(directory, &text);
	if (code == 0)
		code = authority_write_file(file, text, strlen(text));
	free(clients);
	free(copy);
	free(file);
	free(text);
	return code;
}

int
authority_add_member(const char *directory, const struct place_of_member *member, const char *peers,
                     unsigned days)
{
	return write_member(directory, member, peers, days, true);
}

int
authority_replace_member(const char *directory, const struct place_of_member *member, unsigned days)
{
	char *file = must_format("%s/%s/synod.conf", directory, member->name);
	char *old = must_format("%s.old", file);
	int code = access(file, F_OK) == 0 ? authority_copy_file(file, old) : 0;

	free(file);
	free(old);
	return code == 0 ? write_member(directory, member, NULL, days, false) : code;
}

/* ---- clients ---- */

static int
write_client(const char *directory, const char *name, const char *endpoints, unsigned days,
             bool is_new)
{
	const struct tls_order order = {.use = TLS_USE_CLIENT, .end_s = authority_end_s(days)};
	char *file = must_format("%s/%s/credentials", directory, name);
	char *text = must_format("# Credentials of '%s'. Use synod --credentials FILE, or "
	                         "SYNOD_CREDENTIALS=FILE for any client.\n"
	                         "endpoints = %s\n"
	                         "authority = members.crt\n"
	                         "certificate = %s.crt\n"
	                         "key = %s.key\n",
	                         name, endpoints, name, name);
	int code = add(directory, name, "clients", order, is_new);

	if (code == 0)
		code = authority_write_file(file, text, strlen(text));
	free(file);
	free(text);
	return code;
}

int
authority_add_client(const char *directory, const char *name, const char *endpoints, unsigned days)
{
	return write_client(directory, name, endpoints, days, true);
}

int
authority_replace_client(const char *directory, const char *name, const char *endpoints,
                         unsigned days)
{
	return write_client(directory, name, endpoints, days, false);
}

/* ---- renewing ---- */

int
authority_renew(const char *directory, const char *name, const struct tls_order *order)
{
	return add(directory, name, order->use == TLS_USE_MEMBER ? "members" : "clients", *order,
	           false);
}

int
authority_renew_ca(const char *directory, const char *whose)
{
	char *path = must_format("%s/authority/%s", directory, whose);
	char *certificate = must_format("%s.crt", path), *key = must_format("%s.key", path);
	char why[TLS_WHY_SIZE];
	struct tls_facts facts;
	int error = tls_look(certificate, &facts, why), code;
	const struct tls_order order = {.use = TLS_USE_AUTHORITY,
	                                .name = facts.name,
	                                .begin_s = time(NULL) - SKEW_S,
	                                .end_s = time(NULL) + AUTHORITY_S,
	                                .key = key};

	if (error != SYNOD_OK)
		code = cli_refuse(directory, error, why,
		                  "use --dir to give the directory that `synod init` created");
	else if (!facts.is_own_root)
		code = cli_refuse(certificate, SYNOD_BAD_ARGUMENT,
		                  "this CA was not created by `synod init`",
		                  "renew it with the tool that created it");
	else
		code = issue(directory, &order, path);
	free(path);
	free(certificate);
	free(key);
	return code;
}

static int
copy_ca(const char *directory, const char *whose, const char *name, struct written_files *files)
{
	char *from = must_format("%s/authority/%s.crt", directory, whose);
	char *to = must_format("%s/%s/%s.crt", directory, name, whose);
	bool is_needed = strcmp(name, whose) != 0 && access(to, F_OK) == 0;
	int code = is_needed ? authority_copy_file(from, to) : 0;

	if (is_needed && code == 0 && files != NULL)
		written_files_add(files, to, to);
	free(from);
	free(to);
	return code;
}

int
authority_distribute_cas(const char *directory, struct written_files *files)
{
	char **names = authority_names(directory);
	int code = 0;

	for (size_t i = 0; names[i] != NULL; i++)
		for (size_t k = 0; k < AUTHORITY_CA_COUNT && code == 0; k++)
			code = copy_ca(directory, authority_cas[k], names[i], files);
	authority_names_free(names);
	return code;
}
