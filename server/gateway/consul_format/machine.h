/*
 * The machine behind a source address, as its proxy names it (etc/haproxy/consul.cfg).
 *
 * The text form is "NAME" or "NAME BOOT", in the header and in records.  It only tells apart the
 * machines that use one address in turn, so it grants nothing and needs no credentials.
 */
#ifndef SERVER_GATEWAY_CONSUL_FORMAT_MACHINE_H
#define SERVER_GATEWAY_CONSUL_FORMAT_MACHINE_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define MACHINE_HEADER    "X-Synod-Machine"
#define MACHINE_PART_SIZE 65
#define MACHINE_TEXT_SIZE (2 * (size_t)MACHINE_PART_SIZE)

/* How long a host may be silent.  A member must be able to restart in this time. */
#define HOST_TIMEOUT_MS 30000

/* A part is "" if it is unknown. */
struct machine {
	char name[MACHINE_PART_SIZE], boot[MACHINE_PART_SIZE];
};

/* Parts are cut at 64 bytes, and anything but printable ASCII separates them. */
struct machine machine_parse(struct slice text);
void machine_format(const struct machine *machine, char text[MACHINE_TEXT_SIZE]);

static inline bool
machine_is_known(const struct machine *machine)
{
	return machine->name[0] != '\0' || machine->boot[0] != '\0';
}

/* Return true if both are known, and share neither the name nor the boot.  A machine thus stays the
 * same through a reboot, and through a change of its name. */
bool machine_differs(const struct machine *a, const struct machine *b);

#endif
