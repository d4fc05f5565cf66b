/* Requests over HTTP: the same is read of them in whatever pieces they arrive. */
/* test: subject=http */
#include "server/gateway/http/chunks.h"
#include "server/gateway/http/head.h"
#include "shared/base/check.h"

#define ROOM 4096

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* No slice of HEAD may point elsewhere. */
static void
check_inside(struct slice all, struct slice part)
{
	if (part.bytes == NULL)
		return;
	CHECK(part.bytes >= all.bytes);
	CHECK(part.bytes + part.size <= all.bytes + all.size);
}

static void
check_head(struct slice bytes)
{
	struct head head;
	const char *why = NULL;
	unsigned status = head_read(bytes, &head, &why);

	if (status != 0) {
		CHECK(status >= 400);
		CHECK(why != NULL);
		return;
	}
	CHECK(head.target.size > 0);
	CHECK(head.target.bytes[0] == '/');
	CHECK(!head.has_chunks || head.body_size == 0);
	check_inside(bytes, head.target);
	for (unsigned i = 0; i < head.field_count; i++) {
		check_inside(bytes, head_field_at(&head, i).name);
		check_inside(bytes, head_field_at(&head, i).value);
	}
}

static void
check_response(struct slice bytes)
{
	struct head head;

	CHECK(head_read_response(bytes, &head) < 600);
	for (unsigned i = 0; i < head.field_count; i++)
		check_inside(bytes, head_field_at(&head, i).value);
}

static void
check_body(struct slice bytes)
{
	struct buffer whole = BUFFER_EMPTY, pieces = BUFFER_EMPTY;
	struct chunks once = {0}, often = {0};
	size_t used = chunks_read(&once, bytes, &whole, ROOM);
	size_t at = 0;

	while (at < bytes.size &&
	       chunks_read(&often, (struct slice){bytes.bytes + at, 1}, &pieces, ROOM) == 1)
		at++;
	CHECK(at == used);
	CHECK(once.state == often.state);
	CHECK(slice_equal(buffer_slice(&whole), buffer_slice(&pieces)));
	buffer_fini(&whole);
	buffer_fini(&pieces);
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	struct slice all = {bytes, size};
	size_t head = head_size(all, 0);

	if (head > 0 && head <= HEAD_SIZE_MAX) {
		check_head((struct slice){bytes, head});
		check_response((struct slice){bytes, head});
	}
	check_body((struct slice){bytes + head, size - head});
	return 0;
}
