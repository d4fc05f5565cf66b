/* Uses synodpp::instance against $SYNOD_ENDPOINTS, for tests/system/discovery/instances.sh. */
#include <synod/synod.hpp>

#include "tests/support/program.h"

static void
check_acls(const synodpp::client &client)
{
	client.add_digest("ann", "password");
	client.create_with_acl("/cplusplus-acl", "x", {{SYNOD_ACL_ALL, "auth", ""}});
	synodpp::acl acl = client.get_acl("/cplusplus-acl");
	MUST(acl.size() == 1 && acl[0].scheme == "digest" && acl[0].id.rfind("ann:", 0) == 0);
	MUST(client.set_acl("/cplusplus-acl", {{SYNOD_ACL_READ, "world", "anyone"}}) == 1);
	MUST(client.count("/cplusplus-acl") == 0 && client.remove("/cplusplus-acl"));
	MUST(client.session_key().id == synod_session_id(client.native()));
}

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
	check_acls(client);
	try {
		instance.undrain();
	} catch (const synodpp::error &error) {
		MUST(strstr(error.what(), "cplusplus/a: the instance is not registered") != nullptr);
		return 0;
	}
	return 1;
}
