/* Edits copies of records, and writes them in one transaction. */
#include "server/gateway/consul/agent/txn_records.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "shared/base/array.h"
#include "shared/base/clock.h"

void
txn_records_fini(struct txn_records *records)
{
	for (size_t i = 0; i < records->count; i++) {
		catalog_instance_release(records->items[i]->current);
		free(records->items[i]);
	}
	free((void *)records->items);
}

/* ---- reading ---- */

static struct txn_record *
find(const struct txn_records *records, const char *directory, const char *name)
{
	for (size_t i = 0; i < records->count; i++)
		if (strcmp(records->items[i]->name, name) == 0 &&
		    strcmp(records->items[i]->directory, directory) == 0)
			return records->items[i];
	return NULL;
}

struct txn_record *
txn_record_at(struct txn_records *records, const char *directory, const char *name)
{
	struct txn_record *record = find(records, directory, name);

	if (record != NULL)
		return record;
	record = check_calloc(1, sizeof *record);
	snprintf(record->directory, sizeof record->directory, "%s", directory);
	snprintf(record->name, sizeof record->name, "%s", name);
	record->stored = catalog_get_instance(records->request->view, directory, name);
	if (record->stored != NULL)
		record->current = catalog_instance_retain(record->stored);
	ARRAY_RESERVE(records->items, records->capacity, records->count + 1);
	records->items[records->count++] = record;
	return record;
}

static bool
load_instance(void *context, const struct catalog_instance *entry)
{
	struct txn_records *records = context;

	if (entry->is_consul && strlen(entry->service) < CONSUL_NAME_SIZE &&
	    strlen(entry->instance.id) < CONSUL_NAME_SIZE &&
	    agent_may(records->request, ACCESS_READ, entry))
		txn_record_at(records, entry->service, entry->instance.id);
	return true;
}

static bool
load_owner(void *context, const struct catalog_check *check)
{
	return load_instance(context, check->owner);
}

void
txn_records_load_node(struct txn_records *records, const char *node)
{
	catalog_each_on_node(records->request->view, node, NULL, load_instance, records);
	catalog_each_dormant_on_node(records->request->view, node, load_instance, records);
}

void
txn_records_load_service(struct txn_records *records, const char *node, const char *id)
{
	catalog_each_on_node(records->request->view, node, id, load_instance, records);
}

void
txn_records_load_check(struct txn_records *records, const char *node, const char *id)
{
	catalog_each_check(records->request->view, node, id, load_owner, records);
}

bool
txn_record_is_on(const struct txn_records *records, const struct txn_record *record,
                 const char *node)
{
	const struct catalog_instance *entry = record->current;

	return entry != NULL && entry->is_consul && entry->is_listed &&
	       strcasecmp(entry->node, node) == 0 &&
	       agent_may(records->request, ACCESS_READ,
	                 record->stored != NULL ? record->stored : entry);
}

/* ---- editing ---- */

static const struct catalog_instance *
entry_new(const char *directory, const char *name, struct slice text, uint64_t created,
          uint64_t modified)
{
	const struct synod_node node = {.data = text.bytes,
	                                .size = text.size,
	                                .stat = {.created = created, .modified = modified}};

	return catalog_instance_new(directory, name, &node);
}

const struct catalog_instance *
txn_entry_at(const struct catalog_instance *entry, uint64_t revision)
{
	const struct synod_instance *instance = &entry->instance;

	if (instance->modified != 0)
		return catalog_instance_retain(entry);
	return entry_new(entry->service, instance->id, slice_of(entry->text),
	                 instance->created != 0 ? instance->created : revision, revision);
}

static size_t
count_members_checks(const struct instance_record *record)
{
	size_t count = 0;

	for (size_t i = 0; i < record->check_count; i++)
		count += record->checks[i].kind != SYNOD_CHECK_EXTERNAL;
	return count;
}

static int
edit_text(const struct catalog_instance *old, txn_edit *edit, const void *context,
          struct buffer *text, char *why)
{
	struct instance_record *record = instance_record_new(clock_wall_ms(clock_real()));
	int error = SYNOD_OK;
	size_t count;

	CHECK(record != NULL);
	if (old != NULL)
		error = instance_record_decode(record, slice_of(old->text), why);
	count = count_members_checks(record);
	if (error == SYNOD_OK)
		error = edit(context, record, why);
	if (error == SYNOD_OK &&
	    (count != count_members_checks(record) || (old != NULL && old->is_legacy))) {
		snprintf(
			why, INSTANCE_WHY_SIZE,
			"a transaction cannot add, replace or remove a check that the members run: "
			"use /v1/agent or /v1/catalog");
		error = SYNOD_BAD_ARGUMENT;
	}
	if (error == SYNOD_OK)
		error = instance_record_encode(record, text, why);
	instance_record_free(record);
	return error;
}

int
txn_record_edit(const struct txn_records *records, struct txn_record *record, txn_edit *edit,
                const void *context, char *why)
{
	const struct catalog_instance *old = record->current;
	struct buffer text = BUFFER_EMPTY;
	int error = edit_text(old, edit, context, &text, why);

	/* Without the permission, the write is sent so that the member refuses and audits it. */
	if (error == SYNOD_OK &&
	    (old == NULL || !slice_equal(buffer_slice(&text), slice_of(old->text)) ||
	     !agent_may(records->request, ACCESS_READ | ACCESS_WRITE, old))) {
		record->current =
			entry_new(record->directory, record->name, buffer_slice(&text),
		                  record->stored != NULL ? record->stored->instance.created : 0, 0);
		record->is_changed = true;
		catalog_instance_release(old);
	}
	buffer_fini(&text);
	return error;
}

void
txn_record_delete(struct txn_record *record)
{
	catalog_instance_release(record->current);
	record->current = NULL;
	record->is_changed = record->stored != NULL;
}

/* ---- writing ---- */

bool
txn_records_have_changes(const struct txn_records *records)
{
	for (size_t i = 0; i < records->count; i++)
		if (records->items[i]->is_changed)
			return true;
	return false;
}

bool
txn_records_are_permitted(const struct txn_records *records, char *why, size_t size)
{
	for (size_t i = 0; i < records->count; i++) {
		const struct txn_record *record = records->items[i];
		unsigned rights = record->stored == NULL    ? ACCESS_CREATE
		                  : record->current == NULL ? ACCESS_DELETE
		                                            : ACCESS_WRITE;

		if (record->is_changed &&
		    !agent_may(records->request, rights,
		               record->stored != NULL ? record->stored : record->current)) {
			catalog_explain_denial(records->request->grant, rights, record->directory,
			                       why, size);
			return false;
		}
	}
	return true;
}

/* What a native operation points to. */
struct native_write {
	struct txn_record *record;
	char path[SERVICE_PATH_SIZE];
	struct synod_condition condition;
	struct synod_write_options options;
};

struct native_txn {
	struct synod_operation *operations;
	struct native_write *writes;
	size_t count;
};

/* NAME is NULL for the record's directory. */
static void
add_operation(struct native_txn *txn, enum synod_op op, struct txn_record *record, const char *name)
{
	struct native_write *write = &txn->writes[txn->count];
	bool has_data = name != NULL && (op == SYNOD_OP_CREATE || op == SYNOD_OP_SET);

	write->record = record;
	record_path(write->path, record->directory, name);
	if (name == NULL) {
		write->options.kind = SYNOD_SERVICE;
		write->options.make_parents = true;
	} else if (record->stored != NULL) {
		write->condition.kind = SYNOD_IF_MODIFIED;
		write->condition.number = record->stored->instance.modified;
		write->options.conditions = &write->condition;
		write->options.condition_count = 1;
	}
	txn->operations[txn->count++] = (struct synod_operation){
		.op = op,
		.path = write->path,
		.data = has_data ? record->current->text : NULL,
		.size = has_data ? record->current->size : 0,
		.write = &write->options,
	};
}

/* Deletions come last, because a service ends with its last instance. */
static struct native_txn
native_txn_of(const struct txn_records *records)
{
	struct native_txn txn = {
		.operations = check_calloc(2 * records->count, sizeof *txn.operations),
		.writes = check_calloc(2 * records->count, sizeof *txn.writes),
	};

	for (size_t i = 0; i < records->count; i++) {
		struct txn_record *record = records->items[i];

		if (record->creates_directory)
			add_operation(&txn, SYNOD_OP_CREATE, record, NULL);
		if (record->is_changed && record->current != NULL)
			add_operation(&txn, record->stored != NULL ? SYNOD_OP_SET : SYNOD_OP_CREATE,
			              record, record->name);
		else if (!record->is_changed && record->stored != NULL &&
		         agent_may(records->request, ACCESS_READ, record->stored))
			add_operation(&txn, SYNOD_OP_CHECK, record, record->name);
	}
	for (size_t i = 0; i < records->count; i++)
		if (records->items[i]->is_changed && records->items[i]->current == NULL)
			add_operation(&txn, SYNOD_OP_DELETE, records->items[i],
			              records->items[i]->name);
	return txn;
}

static void
native_txn_fini(struct native_txn *txn)
{
	free(txn->operations);
	free(txn->writes);
}

int
txn_records_write(const struct txn_records *records, struct synod_call call)
{
	struct synod *synod = exchange_synod(records->request->exchange);
	struct native_txn txn = native_txn_of(records);
	const struct synod_transaction transaction = {.then_operations = txn.operations,
	                                              .then_count = txn.count};
	const struct synod_write_options options = {.call = call};
	int error = synod != NULL ? synod_txn(synod, &transaction, &options, NULL) : SYNOD_CLOSED;

	native_txn_fini(&txn);
	return error;
}

bool
txn_records_add_directory(struct txn_records *records, const struct synod_result *result)
{
	struct native_txn txn;
	bool is_added = false;

	if (result->error != SYNOD_NO_PARENT || result->failed_index < 0)
		return false;
	txn = native_txn_of(records);
	if ((size_t)result->failed_index < txn.count) {
		is_added = !txn.writes[result->failed_index].record->creates_directory;
		txn.writes[result->failed_index].record->creates_directory = true;
	}
	native_txn_fini(&txn);
	return is_added;
}
