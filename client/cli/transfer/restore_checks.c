/* Prepares the record of an instance and the definitions of its checks for a restore. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#include "client/cli/transfer/restore.h"
#include "client/cli/util/memory.h"
#include "client/record/http_url.h"
#include "client/record/instance_record.h"
#include "server/storage/backup/reader.h"
#include "shared/base/clock.h"
#include "shared/net/source_address.h"
#include "shared/net/wildcard.h"

/* ---- records ---- */

/* Decode the record in DATA, and append it to TEXT without the results of its probes and TTL
 * checks.  Returns the record, to be freed, or NULL if it has no such check. */
static struct instance_record *
reset_record(struct slice data, uint64_t now_ms, struct buffer *text)
{
	struct instance_record *record = must(instance_record_new(now_ms));
	char why[INSTANCE_WHY_SIZE];

	if (data.bytes != NULL && instance_record_decode(record, data, why) == SYNOD_OK &&
	    instance_record_reset_checks(record) &&
	    instance_record_encode(record, text, why) == SYNOD_OK)
		return record;
	instance_record_free(record);
	return NULL;
}

bool
restore_has_record(const struct restore_entry *entry, struct slice data)
{
	struct buffer saved = BUFFER_EMPTY, current = BUFFER_EMPTY;
	bool is_same;

	if (!check_is_record_path(slice_of(entry->path)))
		return false;
	instance_record_free(reset_record(entry->saved.data, 0, &saved));
	instance_record_free(reset_record(data, 0, &current));
	is_same = saved.size > 0 && slice_equal(buffer_slice(&saved), buffer_slice(&current));
	buffer_fini(&saved);
	buffer_fini(&current);
	return is_same;
}

/* ---- loopback targets ---- */

static bool
is_loopback_target(const struct address *target)
{
	char *dotted = must_format(".%s.", target->host);
	const char *label = strcasestr(dotted, ".localhost.");
	bool is_localhost = label != NULL && strlen(label) <= strlen(".localhost..");
	struct in6_addr six;
	struct in_addr four;

	free(dotted);
	if (is_localhost || address_is_wildcard(target->host))
		return true;
	if (inet_pton(AF_INET6, target->host, &six) == 1)
		return IN6_IS_ADDR_LOOPBACK(&six) ||
		       (IN6_IS_ADDR_V4MAPPED(&six) && six.s6_addr[12] == IN_LOOPBACKNET);
	return inet_aton(target->host, &four) != 0 && ntohl(four.s_addr) >> 24 == IN_LOOPBACKNET;
}

/* Return HOST:PORT, to be freed. */
static char *
join_port(const char *host, const char *port)
{
	return must_format(strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host, port);
}

/* The route to an address of this host starts at that address. */
static bool
is_this_host(const char *endpoint)
{
	struct address address;
	struct address_number number;
	char source[SOURCE_ADDRESS_SIZE];
	unsigned count = 0;

	return address_parse(endpoint, &address) == SYNOD_OK &&
	       address_resolve(&address, &number, 1, &count) == SYNOD_OK && count == 1 &&
	       address_parse(number.text, &address) == SYNOD_OK &&
	       source_address(number.text, AF_UNSPEC, source) &&
	       (source_address_is_loopback(source) || strcmp(source, address.host) == 0);
}

static bool
parse_target(const struct synod_check_definition *check, struct http_url *url)
{
	size_t size = strcspn(check->target, "/");
	const char *why;

	if (check->kind == SYNOD_CHECK_HTTP)
		return http_url_parse(check->target, url, &why) == SYNOD_OK;
	url->is_secure = check->use_tls;
	snprintf(url->host, sizeof url->host, "%.*s", (int)size, check->target);
	snprintf(url->path, sizeof url->path, "%s", check->target + size);
	return address_parse(url->host, &url->address) == SYNOD_OK;
}

/* Encode CHECK, whose target is URL, so that it sends the same request to ENDPOINT. */
static void
encode_for_endpoint(struct synod_check_definition check, const struct http_url *url,
                    const char *endpoint, struct buffer *text)
{
	bool is_http = check.kind == SYNOD_CHECK_HTTP;
	const char *scheme = url->is_secure ? "https://" : "http://";
	char *target = must_format("%s%s%s", is_http ? scheme : "", endpoint, url->path);
	struct synod_pair headers[CHECK_HEADERS_MAX];
	bool needs_host = is_http && check.header_count < CHECK_HEADERS_MAX;

	for (size_t i = 0; i < check.header_count; i++) {
		headers[i] = check.headers[i];
		needs_host &= strcasecmp(headers[i].name, "Host") != 0;
	}
	if (needs_host)
		headers[check.header_count++] = (struct synod_pair){"Host", url->host};
	if (url->is_secure && strchr(url->address.host, ':') == NULL &&
	    (check.tls_server_name == NULL || check.tls_server_name[0] == '\0'))
		check.tls_server_name = url->address.host;
	check.headers = headers;
	check.target = target;
	check_definition_encode(&check, text);
	free(target);
}

/* A loopback target means the host that registers the check, and no client may claim another one.
 * So on any other host than the original, the target must name that host. */
static void
encode_definition(struct restore_entry *entry, const struct check_node *node, struct buffer *text)
{
	struct synod_check_definition *check = NULL;
	char why[INSTANCE_WHY_SIZE], *endpoint = NULL;
	struct http_url url;

	if (check_definition_decode(node->content, &check, why) == SYNOD_OK &&
	    check_kind_is_probe(check->kind) && parse_target(check, &url) &&
	    is_loopback_target(&url.address)) {
		free(entry->check_host);
		entry->check_host =
			must_format("%.*s", (int)node->host.size, (const char *)node->host.bytes);
		endpoint = join_port(entry->check_host, url.address.port);
	}
	if (endpoint != NULL && !is_this_host(endpoint))
		encode_for_endpoint(*check, &url, endpoint, text);
	else
		buffer_append(text, node->content.bytes, node->content.size);
	must(text->failed ? NULL : text);
	free(endpoint);
	free(check);
}

/* ---- definitions ---- */

static bool
load_definition(struct restore_entry *entry, const char *id)
{
	char name[CHECK_NODE_NAME_SIZE], *path;
	struct buffer text = BUFFER_EMPTY;
	struct check_node node;
	struct slice data;
	bool is_read;

	check_node_name(id, name);
	path = must_format(CHECK_NODES_PATH "%s/%s", entry->path + strlen(SERVICES_PATH), name);
	is_read = backup_reader_get(entry->restore->reader, slice_of(path), &data);
	free(path);
	if (data.bytes == NULL || !check_node_decode(data, &node))
		return is_read; /* the members report a check that has no definition */
	encode_definition(entry, &node, &text);
	entry->checks = must_resize(entry->checks, entry->check_count + 1, sizeof *entry->checks);
	entry->checks[entry->check_count++] = (struct check_node_change){
		.name = slice_of(must_copy(name)), .content = {text.bytes, text.size}};
	entry->restore->batch_bytes += text.size;
	return true;
}

bool
restore_load_checks(struct restore_entry *entry)
{
	struct instance_record *record = NULL;
	struct buffer text = BUFFER_EMPTY;
	bool is_read = true;

	if (check_is_record_path(slice_of(entry->path)))
		record = reset_record(entry->saved.data, clock_wall_ms(clock_real()), &text);
	for (size_t i = 0; record != NULL && i < record->check_count; i++)
		if (check_kind_is_probe(record->checks[i].kind))
			is_read &= load_definition(entry, record->checks[i].id);
	if (record != NULL)
		node_state_set_data(&entry->saved, buffer_slice(&text));
	instance_record_free(record);
	buffer_fini(&text);
	return is_read;
}
