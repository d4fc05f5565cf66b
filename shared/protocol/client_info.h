/*
 * The client behind a session or lease, as the `client` argument of a request carries it: the bytes
 * of [name, address].  An empty text means unknown.
 *
 * The client chooses the name.  The member that receives the request sets the address, and takes
 * one from the request only if a gateway has sent it.
 */
#ifndef SHARED_PROTOCOL_CLIENT_INFO_H
#define SHARED_PROTOCOL_CLIENT_INFO_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define CLIENT_NAME_MAX    128 /* bytes */
#define CLIENT_ADDRESS_MAX 45  /* a numeric host without a port */

struct client_info {
	struct slice name;
	struct slice address;
};

void client_info_encode(struct buffer *out, const struct client_info *info);

/* Return slices that point into BYTES.  Both are empty if BYTES is absent or malformed. */
struct client_info client_info_decode(struct slice bytes);

/* Copy TEXT to NAME as printable UTF-8: cut it to CLIENT_NAME_MAX bytes, and write "?" for invalid
 * bytes, control characters and invisible characters. */
void client_name_clean(struct slice text, char name[CLIENT_NAME_MAX + 1]);

/* Return true if client_name_clean() leaves TEXT unchanged. */
bool client_name_is_valid(struct slice text);

#endif
