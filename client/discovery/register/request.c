/* Translates the requests of a registration's state machine into calls of the library. */
#include "client/discovery/register/shell.h"
#include "client/internal/own_address.h"

static struct synod_write_options
service_node_options(const struct synod_service *service, struct synod_call call)
{
	return (struct synod_write_options){
		.call = call,
		.make_parents = true,
		.kind = SYNOD_SERVICE,
		.brake_percent = service->options.brake_percent,
	};
}

static int
create_service(struct synod_service *service, struct synod_call call)
{
	const struct synod_write_options options = service_node_options(service, call);
	char path[SERVICE_PATH_SIZE];

	record_path(path, service->name, NULL);
	return synod_create(service->synod, path, NULL, 0, &options, NULL);
}

/* If the service exists then write the record, else create the service and write the record. */
static int
write_with_service(struct synod_service *service, struct synod_operation record)
{
	char path[SERVICE_PATH_SIZE];
	const struct synod_write_options options =
		service_node_options(service, record.write->call);
	const struct synod_condition exists = {.kind = SYNOD_IF_EXISTS, .path = path, .number = 1};
	const struct synod_operation both[] = {
		{.op = SYNOD_OP_CREATE, .path = path, .write = &options}, record};
	const struct synod_transaction transaction = {
		.conditions = &exists,
		.condition_count = 1,
		.then_operations = &record,
		.then_count = 1,
		.else_operations = both,
		.else_count = 2,
	};

	record_path(path, service->name, NULL);
	return synod_txn(service->synod, &transaction, &options, NULL);
}

static int
acquire(struct synod_service *service, const struct registration_request *request,
        struct synod_write_options options)
{
	const struct synod_operation record = {
		.op = request->kind == RECORD_CREATE ? SYNOD_OP_CREATE : SYNOD_OP_PUT,
		.path = service->path,
		.data = request->text.bytes,
		.size = request->text.size,
		.write = &options,
	};

	options.kind = SYNOD_EPHEMERAL;
	options.want_stat = true;
	if (request->creates_service)
		return write_with_service(service, record);
	return (request->kind == RECORD_CREATE ? synod_create : synod_put)(
		service->synod, record.path, record.data, record.size, &options, NULL);
}

static int
submit(struct synod_service *service, const struct registration_request *request,
       struct synod_call call)
{
	const struct synod_condition conditions[] = {
		{.kind = SYNOD_IF_OWNER, .number = request->owner},
		{.kind = SYNOD_IF_MODIFIED, .number = request->modified},
	};
	const struct synod_write_options if_unchanged = {
		.call = call,
		.conditions = conditions,
		.condition_count = request->modified != 0 ? 2 : 1,
	};
	struct synod *synod = service->synod;

	switch (request->kind) {
	case RECORD_FIND_ADDRESS: return own_address_find(synod, service->accepts_ipv6, &call);
	case RECORD_CREATE_SERVICE: return create_service(service, call);
	case RECORD_READ:
		return synod_get(synod, service->path, &(struct synod_read_options){.call = call},
		                 NULL);
	case RECORD_CLAIM:
	case RECORD_CREATE:
		return acquire(service, request, (struct synod_write_options){.call = call});
	case RECORD_TAKE: return acquire(service, request, if_unchanged);
	case RECORD_DELETE: return synod_delete(synod, service->path, &if_unchanged, NULL);
	default:
		return synod_set(synod, service->path, request->text.bytes, request->text.size,
		                 &if_unchanged, NULL);
	}
}

int
registration_send(struct synod_service *service, const struct registration_request *request,
                  synod_done *done)
{
	const struct synod_call call = {done, service, request->timeout_ms};
	struct synod_cancel *cancel = synod_cancel_use(NULL); /* it outlives the thread's call */
	int error = request->text.failed ? SYNOD_NO_MEMORY : submit(service, request, call);

	synod_cancel_use(cancel);
	return error;
}
