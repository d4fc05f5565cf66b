/* Maps the names and IDs of Consul's API, which are arbitrary text, to names of nodes. */
#include "shared/consul/names.h"

#include <sodium.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "shared/net/naming.h"

#define INSTANCE_PREFIX_MAX 45 /* fixed by the records of release 0.2.0, like the next */
#define INSTANCE_HASH_BYTES 6
#define NAME_PREFIX_MAX     38
#define NAME_HASH_BYTES     12

static char
lower(char c)
{
	return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

static bool
is_alphanumeric(char c)
{
	return (c >= '0' && c <= '9') || (lower(c) >= 'a' && lower(c) <= 'z');
}

/* Write up to PREFIX_MAX characters that resemble TEXT, then HASH_SIZE bytes of HASH in hex. */
static void
write_name(const char *text, size_t prefix_max, const uint8_t *hash, size_t hash_size,
           char name[CONSUL_NAME_SIZE])
{
	size_t size = 0;

	for (const char *c = text; *c != '\0' && size < prefix_max; c++)
		if (is_alphanumeric(*c) || size > 0)
			name[size++] = is_alphanumeric(*c) || strchr("._-", *c) != NULL ? *c : '-';
	if (size > 0)
		name[size++] = '-';
	sodium_bin2hex(name + size, CONSUL_NAME_SIZE - size, hash, hash_size);
}

static void
make_lower_case(char *text)
{
	for (; *text != '\0'; text++)
		*text = lower(*text);
}

/* The result is the same for TEXT in any letter case. */
static void
write_hashed_name(const char *text, char name[CONSUL_NAME_SIZE])
{
	uint8_t hash[crypto_generichash_BYTES];
	crypto_generichash_state state;

	crypto_generichash_init(&state, NULL, 0, sizeof hash);
	for (const char *c = text; *c != '\0'; c++)
		crypto_generichash_update(&state, &(uint8_t){(uint8_t)lower(*c)}, 1);
	crypto_generichash_final(&state, hash, sizeof hash);
	write_name(text, NAME_PREFIX_MAX, hash, NAME_HASH_BYTES, name);
	make_lower_case(name);
}

void
consul_service_directory(const char *service, char name[CONSUL_NAME_SIZE])
{
	if (naming_check_name(service) == NULL && strcmp(service, ".") != 0 &&
	    strcmp(service, "..") != 0)
		snprintf(name, CONSUL_NAME_SIZE, "%s", service);
	else
		write_hashed_name(service, name);
}

void
consul_instance_name(const char *node, const char *id, char name[CONSUL_NAME_SIZE])
{
	uint8_t hash[crypto_generichash_BYTES];
	crypto_generichash_state state;

	crypto_generichash_init(&state, NULL, 0, sizeof hash);
	crypto_generichash_update(&state, (const uint8_t *)node, strlen(node) + 1);
	crypto_generichash_update(&state, (const uint8_t *)id, strlen(id));
	crypto_generichash_final(&state, hash, sizeof hash);
	write_name(id, INSTANCE_PREFIX_MAX, hash, INSTANCE_HASH_BYTES, name);
}

void
consul_node_record_name(const char *node, char name[CONSUL_NAME_SIZE])
{
	if (naming_check_name(node) == NULL && is_alphanumeric(node[0])) {
		snprintf(name, CONSUL_NAME_SIZE, "%s", node);
		make_lower_case(name);
	} else {
		write_hashed_name(node, name);
	}
}

bool
consul_alias_name(const char *address, char name[CONSUL_NAME_SIZE])
{
	name[0] = '@';
	return address != NULL && host_format_ip(address, name + 1) != NULL;
}
