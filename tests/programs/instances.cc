/* Uses synodpp::instance against $SYNOD_ENDPOINTS, for tests/system/instances.sh. */
#include <synod/synod.hpp>

#include "program.h"

int
main()
{
	synodpp::client client;
	synodpp::instance instance(client, "cplusplus", "a");
	synod_check_definition check = {};
	synod_registration registration = {};
	auto has = [&](const char *text) {
		return client.get("/services/cplusplus/a")->data->find(text) != std::string::npos;
	};

	check.kind = SYNOD_CHECK_EXTERNAL;
	registration.instance.address = "h";
	registration.instance.port = 1;
	registration.checks = &check;
	registration.check_count = 1;
	instance.add(registration);
	instance.report(SYNOD_WARNING, "slow");
	instance.drain("upgrade");
	MUST(has("\"draining\"") && has("upgrade") && has("slow"));
	instance.undrain();
	MUST(has("\"state\":\"warning\""));
	instance.remove();
	try {
		instance.undrain();
	} catch (const synodpp::error &error) {
		MUST(strstr(error.what(), "cplusplus/a: the instance is not registered") != nullptr);
		return 0;
	}
	return 1;
}
