/* The fields of Consul's objects.  Those that Synod never sets, such as a proxy's, are empty. */
#include <stddef.h>

#include "server/gateway/consul/filter/expression.h"

/* clang-format off */
#define STRING(name)         {name, FILTER_STRING, NULL}
#define NUMBER(name)         {name, FILTER_NUMBER, NULL}
#define BOOLEAN(name)        {name, FILTER_BOOLEAN, NULL}
#define OBJECT(name, fields) {name, FILTER_OBJECT, fields}
#define LIST(name, fields)   {name, FILTER_LIST, fields}
#define MAP(name, fields)    {name, FILTER_MAP, fields}
#define END                  {NULL, FILTER_STRING, NULL}
#define INDEXES              NUMBER("CreateIndex"), NUMBER("ModifyIndex")

static const struct filter_field address[] = {STRING("Address"), NUMBER("Port"), END};
static const struct filter_field weights[] = {NUMBER("Passing"), NUMBER("Warning"), END};
static const struct filter_field connect[] = {BOOLEAN("Native"), END};
static const struct filter_field mesh_gateway[] = {STRING("Mode"), END};

static const struct filter_field upstream[] = {
	STRING("DestinationType"), STRING("DestinationNamespace"), STRING("DestinationName"),
	STRING("Datacenter"), STRING("LocalBindAddress"), NUMBER("LocalBindPort"),
	OBJECT("MeshGateway", mesh_gateway), END,
};

static const struct filter_field proxy[] = {
	STRING("DestinationServiceName"), STRING("DestinationServiceID"), STRING("LocalServiceAddress"),
	NUMBER("LocalServicePort"), LIST("Upstreams", upstream), OBJECT("MeshGateway", mesh_gateway), END,
};

static const struct filter_field node[] = {
	STRING("ID"), STRING("Node"), STRING("Address"), STRING("Datacenter"),
	MAP("TaggedAddresses", NULL), MAP("Meta", NULL), INDEXES, END,
};

static const struct filter_field service[] = {
	STRING("Kind"), STRING("ID"), STRING("Service"), LIST("Tags", NULL), STRING("Address"),
	MAP("TaggedAddresses", address), MAP("Meta", NULL), NUMBER("Port"), OBJECT("Weights", weights),
	BOOLEAN("EnableTagOverride"), OBJECT("Proxy", proxy), OBJECT("Connect", connect), INDEXES, END,
};

static const struct filter_field check[] = {
	STRING("Node"), STRING("CheckID"), STRING("Name"), STRING("Status"), STRING("Notes"),
	STRING("Output"), STRING("ServiceID"), STRING("ServiceName"), LIST("ServiceTags", NULL),
	STRING("Type"), INDEXES, END,
};

static const struct filter_field catalog_service[] = {
	STRING("ID"), STRING("Node"), STRING("Address"), STRING("Datacenter"),
	MAP("TaggedAddresses", NULL), MAP("NodeMeta", NULL), STRING("ServiceKind"), STRING("ServiceID"),
	STRING("ServiceName"), LIST("ServiceTags", NULL), STRING("ServiceAddress"),
	MAP("ServiceTaggedAddresses", address), OBJECT("ServiceWeights", weights),
	MAP("ServiceMeta", NULL), NUMBER("ServicePort"), BOOLEAN("ServiceEnableTagOverride"),
	OBJECT("ServiceProxy", proxy), OBJECT("ServiceConnect", connect), INDEXES, END,
};

static const struct filter_field health[] = {
	OBJECT("Node", node), OBJECT("Service", service), LIST("Checks", check), END,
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
