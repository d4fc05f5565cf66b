/* The fields of Consul 1.7's objects.  Those that Synod never sets, such as a proxy's, are empty.
 */
#include "server/gateway/consul/filter/fields.h"

#include <stddef.h>

/* clang-format off */
#define STRING(name, id)         {name, FILTER_STRING, FIELD_##id, NULL}
#define NUMBER(name, id)         {name, FILTER_NUMBER, FIELD_##id, NULL}
#define BOOLEAN(name, id)        {name, FILTER_BOOLEAN, FIELD_##id, NULL}
#define HIDDEN(name, id)         {name, FILTER_HIDDEN, FIELD_##id, NULL}
#define OBJECT(name, id, fields) {name, FILTER_OBJECT, FIELD_##id, fields}
#define LIST(name, id, fields)   {name, FILTER_LIST, FIELD_##id, fields}
#define MAP(name, id, fields)    {name, FILTER_MAP, FIELD_##id, fields}
#define END                      {NULL, FILTER_STRING, FIELD_OMITTED, NULL}
#define INDEXES(of)              NUMBER("CreateIndex", of##_CREATED), NUMBER("ModifyIndex", of##_MODIFIED)

#define NODE_FIELDS(meta) \
	STRING("ID", NODE_ID), STRING("Node", NODE_NAME), STRING("Address", NODE_ADDRESS), \
	STRING("Datacenter", DATACENTER), MAP("TaggedAddresses", NODE_ADDRESSES, NULL), \
	MAP(meta, NODE_META, NULL)

static const struct filter_field address[] = {STRING("Address", OMITTED), NUMBER("Port", OMITTED), END};
static const struct filter_field connect[] = {BOOLEAN("Native", OMITTED), END};
static const struct filter_field mesh_gateway[] = {STRING("Mode", OMITTED), END};

static const struct filter_field weights[] = {
	NUMBER("Passing", SERVICE_PASSING_WEIGHT), NUMBER("Warning", SERVICE_WARNING_WEIGHT), END,
};

static const struct filter_field upstream[] = {
	STRING("DestinationType", OMITTED), STRING("DestinationNamespace", OMITTED),
	STRING("DestinationName", OMITTED), STRING("Datacenter", OMITTED),
	STRING("LocalBindAddress", OMITTED), NUMBER("LocalBindPort", OMITTED),
	OBJECT("MeshGateway", OMITTED, mesh_gateway), END,
};

static const struct filter_field proxy[] = {
	STRING("DestinationServiceName", OMITTED), STRING("DestinationServiceID", OMITTED),
	STRING("LocalServiceAddress", OMITTED), NUMBER("LocalServicePort", OMITTED),
	LIST("Upstreams", OMITTED, upstream), OBJECT("MeshGateway", OMITTED, mesh_gateway), END,
};

static const struct filter_field node[] = {NODE_FIELDS("Meta"), INDEXES(NODE), END};

static const struct filter_field service[] = {
	STRING("Kind", OMITTED), STRING("ID", SERVICE_ID), STRING("Service", SERVICE_NAME),
	LIST("Tags", SERVICE_TAGS, NULL), STRING("Address", SERVICE_ADDRESS),
	MAP("TaggedAddresses", SERVICE_ADDRESSES, address), MAP("Meta", SERVICE_META, NULL),
	NUMBER("Port", SERVICE_PORT), OBJECT("Weights", NESTED, weights),
	BOOLEAN("EnableTagOverride", SERVICE_TAG_OVERRIDE), OBJECT("Proxy", SERVICE_PROXY, proxy),
	OBJECT("Connect", SERVICE_CONNECT, connect), INDEXES(SERVICE), END,
};

static const struct filter_field check[] = {
	STRING("Node", CHECK_NODE), STRING("CheckID", CHECK_ID), STRING("Name", CHECK_NAME),
	STRING("Status", CHECK_STATUS), STRING("Notes", CHECK_NOTES), STRING("Output", CHECK_OUTPUT),
	STRING("ServiceID", CHECK_SERVICE_ID), STRING("ServiceName", CHECK_SERVICE_NAME),
	LIST("ServiceTags", CHECK_SERVICE_TAGS, NULL), STRING("Type", CHECK_TYPE),
	HIDDEN("Definition", CHECK_DEFINITION), INDEXES(CHECK), END,
};

static const struct filter_field catalog_service[] = {
	NODE_FIELDS("NodeMeta"), STRING("ServiceKind", SERVICE_KIND), STRING("ServiceID", SERVICE_ID),
	STRING("ServiceName", SERVICE_NAME), LIST("ServiceTags", SERVICE_TAGS, NULL),
	STRING("ServiceAddress", SERVICE_ADDRESS),
	MAP("ServiceTaggedAddresses", SERVICE_ADDRESSES, address),
	OBJECT("ServiceWeights", NESTED, weights), MAP("ServiceMeta", SERVICE_META, NULL),
	NUMBER("ServicePort", SERVICE_PORT), BOOLEAN("ServiceEnableTagOverride", SERVICE_TAG_OVERRIDE),
	OBJECT("ServiceProxy", SERVICE_PROXY, proxy), OBJECT("ServiceConnect", SERVICE_CONNECT, connect),
	INDEXES(SERVICE), END,
};

static const struct filter_field health[] = {
	OBJECT("Node", NESTED, node), OBJECT("Service", NESTED, service), LIST("Checks", CHECKS, check), END,
};
/* clang-format on */

const struct filter_field *
filter_fields_of(enum filter_subject subject)
{
	static const struct filter_field *const subjects[] = {
		[FILTER_NODE] = node,     [FILTER_SERVICE] = service,
		[FILTER_CHECK] = check,   [FILTER_CATALOG_SERVICE] = catalog_service,
		[FILTER_HEALTH] = health,
	};

	return subjects[subject];
}
