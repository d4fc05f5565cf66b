/* Answers that take calls which block. */
#include "server/gateway/http/errand.h"

#include "server/gateway/http/annex.h"
#include "server/gateway/http/internal.h"
#include "shared/base/error.h"

void
errand_send(struct exchange *exchange, void (*function)(struct exchange *exchange),
            const char *type, errand *run)
{
	struct gate *gate = &exchange->door->gate;
	struct json_writer document = {0};
	int error = SYNOD_OK;

	if (exchange->order == NULL) {
		annex_send_errand(exchange, function);
		return;
	}
	if (gate->synod == NULL)
		error = gate_connect(gate, false, &gate->synod);
	if (error == SYNOD_OK)
		error = run(exchange, &document);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
	else if (type != NULL)
		exchange_answer_text(exchange, 200, type, &document.text);
	else
		answer_document(exchange, 200, &document);
	json_fini(&document);
}
