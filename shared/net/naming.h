/* How members are named, and where they listen: the grammar. */
#ifndef SHARED_NAMING_H
#define SHARED_NAMING_H

#include <stdbool.h>
#include <stddef.h>

#define MEMBER_NAME_MAX    63  /* bytes; [A-Za-z0-9._-]+ */
#define MEMBER_ADDRESS_MAX 261 /* "HOST:PORT" */

/* Each returns NULL for a good text, else a static one that says what is allowed. */
const char *naming_check_name(const char *text);
const char *
naming_check_address(const char *text); /* "HOST:PORT", "[IPV6]:PORT"; port 0 to 65535 */

/*
 * What stands in the brackets, of SIZE bytes.  An address of one link, fe80::1, is nobody's without
 * the interface that leads there, "fe80::1%eth0"; no other has one.
 */
const char *naming_check_ipv6(const char *host, size_t size);

/* Of an address that is good: does the system choose the port; does it mean every interface, or
 * only this machine? */
bool naming_port_is_free(const char *address);
bool naming_host_is_any(const char *address);
bool naming_host_is_loopback(const char *address);

#endif
