// libsynod, through cgo.  Events are handled in C, so Go takes no part in the work that they cause.

package main

/*
#cgo LDFLAGS: -lsynod
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "client/discovery.h"
#include "client/synod.h"

static int
add_instance(struct synod *synod, const char *service, const char *id, struct synod_service **registration)
{
	static const char *const tags[] = {"http", "prod"};
	static const struct synod_pair version = {"version", "1.2.3"};
	struct synod_service_options options = {
		.instance = {.id = id, .address = "10.1.2.3", .port = 8080, .tags = tags, .tag_count = 2,
		             .metadata = &version, .metadata_count = 1},
	};

	return synod_service_register(synod, service, &options, registration);
}

static int
count_instances(struct synod_resolver *resolver, int *all, int *fresh)
{
	struct synod_instances *list;
	int error = synod_resolver_list(resolver, NULL, &list);

	if (error != SYNOD_OK)
		return error;
	*all = (int)list->count;
	for (size_t i = 0; i < list->count; i++)
		*fresh += strncmp(list->instances[i]->id, "new-", 4) == 0;
	synod_instances_free(list);
	return SYNOD_OK;
}

// Wait for the next event, and add up the keys of a state and the data of changes.
static int
next_event(struct synod_watch *watch, int *keys, int *size, bool *more)
{
	const struct synod_event *event;
	int error = synod_watch_next(watch, UINT_MAX, &event);

	if (error != SYNOD_OK)
		return error;
	for (size_t i = 0; i < event->node_count; i++)
		*keys += strstr(event->nodes[i].path, "/key-") != NULL;
	for (size_t i = 0; i < event->change_count; i++)
		*size += (int)event->changes[i].size;
	*more = event->more;
	return event->error;
}
*/
import "C"

import (
	"errors"
	"strings"
	"time"
	"unsafe"
)

type cClient struct{ handle *C.struct_synod }

func checkC(code C.int) {
	if code != C.SYNOD_OK {
		check(errors.New(C.GoString(C.synod_error_text(code))))
	}
}

// cString returns text for the duration of a call.
func cString(text string) *C.char { return (*C.char)(unsafe.Pointer(&append([]byte(text), 0)[0])) }

// The options are not freed, because a turn is short.
func dialC(int) client {
	var handle *C.struct_synod
	options := C.struct_synod_options{
		endpoints: C.CString(*endpoints), session_timeout_ms: C.uint(sessionTimeout.Milliseconds()),
		call_timeout_ms: C.uint(timeLimit.Milliseconds()),
	}
	if files := strings.Split(*pemFiles, ","); len(files) == 3 {
		options.tls = (*C.struct_synod_tls)(C.calloc(1, C.sizeof_struct_synod_tls))
		options.tls.authority, options.tls.certificate, options.tls.key = C.CString(files[0]), C.CString(files[1]), C.CString(files[2])
	}
	checkC(C.synod_open(&options, &handle))
	return cClient{handle}
}

func (c cClient) close()       { C.synod_close(c.handle) }
func (c cClient) mkdir(string) {}

func (c cClient) put(path string, value []byte) {
	checkC(C.synod_put(c.handle, cString(path), unsafe.Pointer(&value[0]), C.size_t(len(value)), nil, nil))
}

// Only single nodes below the root are written this way: the Go client fills the large data sets.
func (c cClient) fill(paths []string, value []byte) {
	for _, path := range paths {
		c.put(path, value)
	}
}

func (c cClient) register(service, id string) func() {
	var registration *C.struct_synod_service
	checkC(C.add_instance(c.handle, cString(service), cString(id), &registration))
	return func() { checkC(C.synod_service_deregister(registration, 0)) }
}

func (c cClient) follow(service string) counter {
	var resolver *C.struct_synod_resolver
	checkC(C.synod_resolver_open(c.handle, cString(service), nil, &resolver))
	checkC(C.synod_resolver_wait(resolver, 0, C.uint(*timeLimit/time.Millisecond)))
	return func() (int, int) {
		var all, fresh C.int
		checkC(C.count_instances(resolver, &all, &fresh))
		return int(all), int(fresh)
	}
}

func (c cClient) lock(path string) func() {
	var lock *C.struct_synod_lock
	checkC(C.synod_lock_acquire(c.handle, cString(path), nil, &lock))
	return func() { checkC(C.synod_lock_release(lock, 0)) }
}

// watchState returns a watch whose initial state has been read, and the number of keys in that state.
func (c cClient) watchState(path string, scope uint32) (*C.struct_synod_watch, int) {
	var watch *C.struct_synod_watch
	var keys, size C.int
	options := C.struct_synod_watch_options{scope: scope, initial: true, with_data: true}
	checkC(C.synod_watch_open(c.handle, cString(path), &options, &watch))
	for more := C.bool(true); more; {
		checkC(C.next_event(watch, &keys, &size, &more))
	}
	return watch, int(keys)
}

func (c cClient) watch(path string, onValue func(int)) {
	watch, _ := c.watchState(path, C.SYNOD_WATCH_NODE)
	go func() {
		var keys, size C.int
		var more C.bool
		for ; ; size = 0 { // the next call frees the event
			checkC(C.next_event(watch, &keys, &size, &more))
			onValue(int(size))
		}
	}()
}

func (c cClient) load(path string) int {
	_, keys := c.watchState(path, C.SYNOD_WATCH_SUBTREE)
	return keys
}

func (c cClient) add(path string, delta int64) int64 {
	var sum C.int64_t
	checkC(C.synod_counter_add(c.handle, cString(path), C.int64_t(delta), &sum))
	return int64(sum)
}

func (c cClient) enqueue(path, item string) {
	checkC(C.synod_queue_put(c.handle, cString(path), unsafe.Pointer(cString(item)), C.size_t(len(item))))
}

func (c cClient) dequeue(path string) string {
	var result *C.struct_synod_result
	checkC(C.synod_queue_take(c.handle, cString(path), C.UINT_MAX, &result))
	defer C.synod_result_free(result)
	return C.GoStringN((*C.char)(result.node.data), C.int(result.node.size))
}
