/* Loads or creates the agent's identity. */
#include "server/agent/forward/identity.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/agent/forward/channel.h"
#include "server/agent/forward/data_file.h"
#include "server/base/interfaces.h"
#include "server/base/log.h"
#include "server/gateway/consul_format/machine.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/source_address.h"

#define KEY_DIGITS 64

/* Return NULL, or the reason for a failure. */
static const char *
lock_directory(const char *path)
{
	struct stat status;

	if (mkdir(path, 0700) != 0 && errno != EEXIST)
		return strerror(errno);
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &status) != 0 || access(path, W_OK) != 0)
		return strerror(errno);
	if (geteuid() == 0 && status.st_uid != 0)
		return "it belongs to another user, who could not read root's files: run the agent "
		       "as that user";
	if (flock(fd, LOCK_EX | LOCK_NB) != 0)
		return errno == EWOULDBLOCK ? "another agent is using it" : strerror(errno);
	return NULL;
}

static const char *
load_key(struct agent *agent)
{
	uint8_t random[KEY_DIGITS / 2];
	char key[KEY_DIGITS + 3];

	if (!data_file_read(agent->data, "key", key, sizeof key)) {
		if (errno != ENOENT)
			return strerror(errno);
		clock_real()->ops->random(clock_real(), random, sizeof random);
		sodium_bin2hex(key, sizeof key, random, sizeof random);
		if (!data_file_write(agent->data, "key", slice_of(key)))
			return strerror(errno);
	}
	if (strspn(key, "0123456789abcdef") != KEY_DIGITS || key[KEY_DIGITS] != '\0')
		return "it is damaged: restore it, or remove the directory to start as a new "
		       "machine";
	agent_id_of_key(slice_of(key), agent->identity.id);
	snprintf(agent->key_field, sizeof agent->key_field, AGENT_KEY_HEADER ": %s\r\n", key);
	return NULL;
}

static void
format_fields(struct agent *agent)
{
	char identity[AGENT_IDENTITY_SIZE];
	struct machine machine = {0};

	gethostname(machine.name, sizeof machine.name - 1);
	machine = machine_parse(slice_of(machine.name));
	if (!data_file_read("/proc/sys/kernel/random", "boot_id", machine.boot,
	                    sizeof machine.boot))
		log_warning("cannot read the boot id, so sessions can survive a quick reboot: %s",
		            strerror(errno));
	agent_identity_format(&agent->identity, identity);
	buffer_clear(&agent->identity_fields);
	text_format(&agent->identity_fields, AGENT_HEADER ": %s\r\n" MACHINE_HEADER ": %s %s\r\n",
	            identity, machine.name, machine.boot);
}

bool
agent_identity_load(struct agent *agent, char why[AGENT_WHY_SIZE])
{
	char *address = agent->identity.address;
	const char *problem = lock_directory(agent->data);

	if (problem != NULL) {
		snprintf(why, AGENT_WHY_SIZE, "cannot use the data directory %s: %s", agent->data,
		         problem);
		return false;
	}
	problem = load_key(agent);
	if (problem != NULL) {
		snprintf(why, AGENT_WHY_SIZE, "cannot use %s/key: %s", agent->data, problem);
		return false;
	}
	if (!agent->has_fixed_address)
		data_file_read(agent->data, "address", address, HOST_IP_SIZE);
	format_fields(agent);
	return true;
}

void
agent_identity_fix_address(struct agent *agent, const char *address)
{
	agent->has_fixed_address = true;
	snprintf(agent->identity.address, HOST_IP_SIZE, "%s", address);
	log_info("the node's address is %s", address);
	format_fields(agent);
}

/* The address is saved, because a host may reach different members from different addresses. */
void
agent_identity_on_connected(struct agent *agent, const char *member)
{
	char *address = agent->identity.address, endpoint[ADDRESS_NUMBER_MAX + 8],
	     own[IP_ADDRESS_TEXT_SIZE];
	struct address peer;

	snprintf(endpoint, sizeof endpoint, strchr(address, ':') != NULL ? "[%s]:1" : "%s:1",
	         address);
	if (agent->has_fixed_address ||
	    (interfaces_have_endpoint(endpoint) && !source_address_is_loopback(address)))
		return;
	if (address_parse(member, &peer) != SYNOD_OK || !interfaces_address_towards(peer.host, own))
		interfaces_first_address(own);
	if (source_address_is_loopback(own))
		snprintf(own, sizeof own, "127.0.0.1");
	if (strcmp(own, address) == 0)
		return;
	snprintf(address, HOST_IP_SIZE, "%s", own);
	log_info("the node's address is %s", address);
	format_fields(agent);
	data_file_write_later(agent->data, "address", address);
}
