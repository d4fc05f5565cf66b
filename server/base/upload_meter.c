/* The rate of a client's input. */
#include "server/base/upload_meter.h"

size_t
upload_meter_add(struct upload_meter *meter, size_t size, uint64_t now_ms)
{
	uint64_t elapsed_ms = now_ms - meter->since_ms;
	size_t bytes = meter->bytes;

	if (elapsed_ms < UPLOAD_INTERVAL_MS) {
		meter->bytes += size;
		return 0;
	}
	*meter = (struct upload_meter){now_ms, size};
	return bytes >= elapsed_ms * UPLOAD_BYTES_PER_MS ? bytes : 0;
}
