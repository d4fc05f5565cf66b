/* The jobs of areas/libraries.py in C++, which has created their nodes.  See Program in harness.py. */
#include <functional>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <sstream>

#include "client/synod.hpp"

namespace {

using namespace synodpp;
using step = std::function<void()>;

const std::string value(100, 'x');
client *user;
std::string path;
std::size_t size;

/* Call a function of libsynod whose last argument receives a result. */
template <typename Function, typename... Arguments>
result
native(Function function, Arguments... arguments)
{
	synod_result *raw = nullptr;
	const int code = function(user->native(), arguments..., &raw);
	result got(raw);

	check(code, path);
	return got;
}

void
list_names()
{
	native(synod_list, path.c_str(), nullptr);
}

void
list_page()
{
	synod_read_options options = client::everything();

	options.after = "5";
	options.limit = 4;
	user->list(path, options);
}

void
create_and_delete()
{
	synod_write_options options = {};

	options.sequential = true;
	user->remove(user->create(path + "/new-", value, options));
}

void
create_and_delete_parents()
{
	synod_write_options create = {}, remove = {};
	std::string deepest = path;

	for (std::size_t i = 0; i < size; i++)
		deepest += "/d";
	create.make_parents = remove.recursive = true;
	user->create(deepest, value, create);
	user->remove(path + "/d", remove);
}

void
set_and_get_acl()
{
	user->set_acl(path, {{SYNOD_ACL_ALL, "world", "anyone"}});
	user->get_acl(path);
}

void
read_history()
{
	synod_read_options options = {};

	options.from = user->get(path)->stat.modified + 1;
	options.recursive = options.with_data = true;
	native(synod_log, path.c_str(), &options);
}

void
transact(synod_op op)
{
	std::vector<std::string> paths(size);
	std::vector<synod_operation> operations(size);
	synod_transaction transaction = {};

	for (std::size_t i = 0; i < size; i++) {
		paths[i] = path + "/" + std::to_string(i);
		operations[i].op = op;
		operations[i].path = paths[i].c_str();
		if (op == SYNOD_OP_PUT) {
			operations[i].data = value.data();
			operations[i].size = value.size();
		}
	}
	transaction.then_operations = operations.data();
	transaction.then_count = size;
	if (op == SYNOD_OP_PUT)
		native(synod_txn, &transaction, nullptr);
	else
		native(synod_read_txn, &transaction, nullptr);
}

std::shared_ptr<watch>
open_watch(bool initial)
{
	synod_watch_options options = {};

	options.scope = SYNOD_WATCH_SUBTREE;
	options.with_data = true;
	options.initial = initial;
	options.from = initial ? 0 : user->get(path)->revision + 1;
	return std::make_shared<watch>(*user, path, options);
}

void
watch_state()
{
	for (auto opened = open_watch(true); opened->next()->more;)
		continue;
}

std::shared_ptr<tree_cache>
load_cache()
{
	auto cache = std::make_shared<tree_cache>(*user, path);

	cache->wait();
	return cache;
}

void
grant_and_revoke()
{
	native(synod_lease_revoke, native(synod_lease_grant, 60000, nullptr)->id, nullptr);
}

void
list_owners()
{
	struct synod_owners *owners = nullptr;

	check(synod_owners(user->native(), 0, &owners), "owners");
	synod_owners_free(owners);
}

void
contend_and_withdraw()
{
	native(synod_contend, (path + "/lock").c_str(), nullptr);
	native(synod_withdraw, (path + "/lock").c_str(), 0, nullptr);
}

void
observe()
{
	std::promise<void> seen;
	leader_observer::callbacks callbacks;

	callbacks.on_leader = [&](const auto &) { seen.set_value(); };
	const leader_observer observer(*user, path + "/lock", callbacks);
	seen.get_future().wait();
}

void
add_to_counter()
{
	std::int64_t sum = 0;

	check(synod_counter_add(user->native(), path.c_str(), 1, &sum), path);
}

void
put_and_take()
{
	work_queue(*user, path).put(value);
	native(synod_queue_take, path.c_str(), UINT_MAX);
}

void
put_and_claim(const std::string &item)
{
	const work_queue queue(*user, path);

	queue.put(item);
	queue.claim()->ack();
}

void
add_and_remove()
{
	const instance added(*user, "web", "new");

	added.add_from({"10.0.0.2", 80});
	added.remove();
}

void
report()
{
	static bool is_passing;

	is_passing = !is_passing;
	instance(*user, "web", "0").report(is_passing ? SYNOD_PASSING : SYNOD_WARNING);
}

void
drain_and_undrain()
{
	instance(*user, "web", "0").drain();
	instance(*user, "web", "0").undrain();
}

std::shared_ptr<resolver>
load_resolver(synod_balance balance = SYNOD_TWO_CHOICES)
{
	synod_resolver_options options = {};

	options.balance = balance;
	auto loaded = std::make_shared<resolver>(*user, "web", options);
	loaded->wait(size, 60000);
	return loaded;
}

step
pick_by(synod_balance balance)
{
	return [loaded = load_resolver(balance), key = 0]() mutable {
		synod_pick_options options = {};

		options.key = &++key;
		options.key_size = sizeof key;
		loaded->choose(options).value().succeeded();
	};
}

/* The jobs that keep nothing open. */
const std::map<std::string, step> steps = {
	{"get-a-value", [] { user->get(path); }},
	{"put-a-value", [] { user->put(path, std::string(size, 'x')); }},
	{"stat-a-value", [] { native(synod_stat, path.c_str(), nullptr); }},
	{"get-among-siblings", [] { user->get(path + "/0"); }},
	{"create-and-delete", create_and_delete},
	{"create-and-delete-parents", create_and_delete_parents},
	{"set-and-get-an-ACL", set_and_get_acl},
	{"list-with-data", [] { user->list(path); }},
	{"list-names", list_names},
	{"list-a-page", list_page},
	{"count-descendants", [] { user->count(path); }},
	{"read-history", read_history},
	{"put-in-a-transaction", [] { transact(SYNOD_OP_PUT); }},
	{"get-in-a-transaction", [] { transact(SYNOD_OP_GET); }},
	{"watch-the-state", watch_state},
	{"load-a-cache", load_cache},
	{"grant-and-revoke-a-lease", grant_and_revoke},
	{"list-owners", list_owners},
	{"lock-and-release", [] { const lock held(*user, path + "/lock"); }},
	{"lead-and-proclaim", [] { leadership(*user, path + "/lock", value).proclaim(value); }},
	{"serve-a-term", [] { candidate(*user, path + "/lock", value).wait(); }},
	{"contend-and-withdraw", contend_and_withdraw},
	{"find-the-leader", [] { find_leader(*user, path + "/lock").value(); }},
	{"observe-the-leader", observe},
	{"add-to-a-counter", add_to_counter},
	{"put-and-take-an-item", put_and_take},
	{"put-and-claim-an-item", [] { put_and_claim(value); }},
	{"claim-beside-claims", [] { put_and_claim(value); }},
	{"claim-a-large-item", [] { put_and_claim(std::string(size, 'x')); }},
	{"register-and-deregister", [] { registration(*user, "web", instance_info("10.0.0.2", 80), {}).deregister(); }},
	{"add-and-remove-an-instance", add_and_remove},
	{"report-a-check", report},
	{"drain-and-undrain", drain_and_undrain},
	{"summarize-services", [] { list_services(*user); }},
	{"load-a-resolver", [] { load_resolver(); }},
};

/* The others, whose step owns what they have opened. */
const std::map<std::string, std::function<step()>> openers = {
	{"watch-a-change", [] { return [opened = open_watch(false)] { user->put(path + "/0", value), opened->next(); }; }},
	{"change-a-cache", [] { return [cache = load_cache()] { cache->wait(user->put(path + "/0", value)); }; }},
	{"get-from-a-cache", [] { return [cache = load_cache()] { cache->snapshot().get(path + "/0"); }; }},
	{"list-from-a-cache", [] { return [cache = load_cache()] { cache->snapshot().children(path); }; }},
	{"change-a-resolver", [] { return [loaded = load_resolver()] { add_and_remove(); }; }},
	{"list-instances", [] { return [loaded = load_resolver()] { loaded->list(); }; }},
	{"pick-by-two_choices", [] { return pick_by(SYNOD_TWO_CHOICES); }},
	{"pick-by-round_robin", [] { return pick_by(SYNOD_ROUND_ROBIN); }},
	{"pick-by-random", [] { return pick_by(SYNOD_RANDOM); }},
	{"pick-by-weighted", [] { return pick_by(SYNOD_WEIGHTED); }},
	{"pick-by-least_in_use", [] { return pick_by(SYNOD_LEAST_IN_USE); }},
	{"pick-by-hash", [] { return pick_by(SYNOD_HASH); }},
};

void
obey(std::istringstream words, step &job)
{
	std::string verb, name;
	std::size_t count = 0;

	words >> verb;
	if (verb == "prepare") {
		words >> name >> size >> path;
		job = steps.count(name) != 0 ? steps.at(name) : openers.at(name)();
	} else if (verb == "run") {
		for (words >> count; count > 0; count--)
			job();
	} else {
		job = nullptr;
	}
}

} /* namespace */

int
main()
{
	client connected;
	step job;

	user = &connected;
	for (std::string line; std::getline(std::cin, line);) {
		try {
			obey(std::istringstream(line), job);
			std::cout << "ok" << std::endl;
		} catch (const std::exception &failure) {
			std::cout << failure.what() << std::endl;
		}
	}
}
