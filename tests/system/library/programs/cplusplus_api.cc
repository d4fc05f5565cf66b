/* Tests synod.hpp against the ensemble of $SYNOD_CREDENTIALS.  The arguments are the credentials file of a user who
 * has no permissions, and the process id of the only member. */
#include <synod/synod.hpp>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <iostream>
#include <mutex>
#include <set>
#include <sys/wait.h>
#include <thread>

using namespace synodpp;

namespace {

constexpr unsigned WAIT_MS = 60000;
const char *stranger_credentials;

[[noreturn]] void
fail(int line, const std::string &what)
{
	std::cerr << __FILE__ << ':' << line << ": " << what << std::endl;
	std::_Exit(1);
}

void
until(int line, const char *what, const std::function<bool()> &is_true)
{
	const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(WAIT_MS);

	while (!is_true()) {
		if (std::chrono::steady_clock::now() > end)
			fail(line, std::string("never true: ") + what);
		std::this_thread::sleep_for(std::chrono::milliseconds(2));
	}
}

void
throws(int line, int code, const char *text, const std::function<void()> &call)
{
	try {
		call();
	} catch (const error &thrown) {
		if (thrown.code() != code || std::strstr(thrown.what(), text) == nullptr)
			fail(line, std::string("wrong exception: ") + thrown.name() + ", " + thrown.what());
		return;
	}
	fail(line, "no exception");
}

#define EXPECT(...)             ((__VA_ARGS__) ? (void)0 : fail(__LINE__, #__VA_ARGS__))
#define UNTIL(...)              until(__LINE__, #__VA_ARGS__, [&]() -> bool { return (__VA_ARGS__); })
#define THROWS(code, text, ...) throws(__LINE__, code, text, [&] { __VA_ARGS__; })

/* What callbacks have seen. */
class journal {
public:
	void add(const std::string &line)
	{
		const std::lock_guard<std::mutex> held(mutex_);

		text_ += line + ";";
	}
	std::string text() const
	{
		const std::lock_guard<std::mutex> held(mutex_);

		return text_;
	}
	bool has(const std::string &part) const { return text().find(part) != std::string::npos; }

	exception_handler handler()
	{
		return [this](std::exception_ptr thrown) {
			try {
				std::rethrow_exception(thrown);
			} catch (const std::exception &caught) {
				add(std::string("caught ") + caught.what());
			}
		};
	}

private:
	mutable std::mutex mutex_;
	std::string text_;
};

client
connect(const char *credentials = nullptr)
{
	synod_options options = {};

	options.session_timeout_ms = options.call_timeout_ms = WAIT_MS;
	options.credentials = credentials;
	return client({}, options);
}

instance_info
instance_at(const char *id, unsigned port)
{
	instance_info info("10.0.0.7", port);

	info.id = id;
	return info;
}

void
exceptions_have_the_reason()
{
	const client admin = connect(), stranger = connect(stranger_credentials);
	leadership::callbacks later;

	THROWS(SYNOD_BAD_PATH, "empty component", lock(admin, "/a//b"));
	THROWS(SYNOD_BAD_PATH, "empty component", leadership(admin, "/a//b", "me"));
	THROWS(SYNOD_BAD_PATH, "empty component", watch(admin, "/a//b"));
	later.on_elected = [](const leadership &) {};
	THROWS(SYNOD_BAD_PATH, "empty component", leadership(admin, "/a//b", "me", {}, later));
	THROWS(SYNOD_DENIED, "stranger", lock(stranger, "/denied"));
	THROWS(SYNOD_DENIED, "stranger", registration(stranger, "denied", instance_at("a", 1), {}));
	THROWS(SYNOD_DENIED, "stranger", find_leader(stranger, "/denied"));
	THROWS(SYNOD_DENIED, "stranger", tree_cache(stranger, "/denied").wait());

	const resolver denied(stranger, "denied");

	THROWS(SYNOD_DENIED, "stranger", denied.wait(1, WAIT_MS));
	EXPECT(denied.problem()->code() == SYNOD_DENIED);
}

/* New overloads must not make these calls ambiguous, and a moved object must be empty. */
void
released_forms_still_work()
{
	const client admin = connect();
	synod_service_options options = {};

	options.instance.address = "10.0.0.7";
	options.instance.port = 80;
	registration first(admin, "released", options);
	registration second = std::move(first);
	resolver web(admin, "released", {});
	leadership leader(admin, "/released", "me", {});

	EXPECT(first.native() == nullptr && second.id() == "10.0.0.7-80");
	EXPECT(web.wait(1, WAIT_MS) && (*web.choose({}))->port == 80);
	leader = leadership(admin, "/released-too", "me");
	EXPECT(!find_leader(admin, "/released") && find_leader(admin, "/released-too"));
	THROWS(SYNOD_BAD_ARGUMENT, "released", registration(admin, "released", {}));
}

void
an_election_is_observed_from_campaign_to_resignation()
{
	const client one = connect(), other = connect();
	journal seen;
	leader_observer::callbacks observing;
	leadership::callbacks waiting;

	observing.on_leader = [&](const std::optional<leader_info> &now) { seen.add(now ? now->value : "none"); };
	const leader_observer observer(other, "/election", observing);
	UNTIL(seen.text() == "none;");
	leadership first(one, "/election", "a");
	const leader_info found = *find_leader(other, "/election");

	EXPECT(found.value == "a" && found.token == first.token() && found.session == synod_session_id(one.native()));
	UNTIL(seen.text() == "none;a;");
	first.proclaim("a2");
	UNTIL(seen.text() == "none;a;a2;");

	waiting.on_elected = [&](const leadership &self) { seen.add(self.token() > found.token ? "elected" : "?"); };
	waiting.on_deposed = [&](const leadership &self) { seen.add("deposed " + std::to_string(self.token())); };
	leadership second(other, "/election", "b", {}, waiting);

	EXPECT(second.token() == 0 && first.resign() && !first.resign());
	THROWS(SYNOD_FENCED, "/fenced", one.put("/fenced", "x", first.fenced()));
	THROWS(SYNOD_NOT_HELD, "proclaim", first.proclaim("late"));
	UNTIL(seen.has("elected;") && seen.has("b;"));
	one.remove("/election/" + one.list("/election").at(0).path);
	UNTIL(seen.has("deposed 0;"));
	EXPECT(!second.resign());
}

void
failures_of_campaigns_and_observers_are_reported()
{
	const client stranger = connect(stranger_credentials);
	journal seen, unhandled, observed;
	leadership::callbacks campaigning;
	leader_observer::callbacks observing;
	synod_election_options mixed = {};

	campaigning.on_elected = [](const leadership &) { fail(__LINE__, "elected"); };
	campaigning.on_exception = unhandled.handler();
	const leadership without_on_failed(stranger, "/denied/1", "me", {}, campaigning);
	campaigning.on_failed = [&](const error &why) { seen.add(why.what()); };
	const leadership with_on_failed(stranger, "/denied/2", "me", {}, campaigning);
	UNTIL(seen.has("/denied/2") && seen.has("stranger") && unhandled.has("caught /denied/1"));

	observing.on_leader = [&](const std::optional<leader_info> &now) { observed.add(now ? "known" : "unknown"); };
	observing.on_error = [&](const error &why) { observed.add(why.name()); };
	const leader_observer observer(stranger, "/denied", observing);
	UNTIL(observed.has("unknown;DENIED;"));

	mixed.on_deposed = [](void *, synod_election *) {};
	THROWS(SYNOD_BAD_ARGUMENT, "C callbacks", leadership(stranger, "/denied", "me", mixed, campaigning));
}

void
a_candidate_campaigns_again()
{
	const client admin = connect(), stranger = connect(stranger_credentials);
	journal seen;
	candidate::callbacks given;

	given.on_elected = [&](const candidate &, const leader_term &) { seen.add("elected"); };
	given.on_deposed = [&](const candidate &self, const leader_term &term, int why) {
		seen.add(self.remaining_ms(term) == 0 ? synod_error_name(why) : "?");
	};
	given.on_error = [&](const error &why) { seen.add(why.name()); };
	candidate running(admin, "/candidate", "a", {}, given);
	const leader_term first = *running.wait(WAIT_MS);

	admin.put("/term", "1", first.fenced());
	running.proclaim("b");
	EXPECT(running.remaining_ms(first) > 0 && find_leader(admin, "/candidate")->value == "b" && !running.problem());
	UNTIL(seen.text() == "elected;");
	EXPECT(running.yield(first) && !running.yield(first));
	UNTIL(seen.text() == "elected;OK;elected;");
	EXPECT(running.wait(WAIT_MS)->token() > first.token());
	THROWS(SYNOD_FENCED, "/term", admin.put("/term", "2", first.fenced()));
	running.close();
	EXPECT(seen.text() == "elected;OK;elected;CLOSED;" && !find_leader(admin, "/candidate"));
	EXPECT(running.remaining_ms(first) == 0);
	THROWS(SYNOD_BAD_ARGUMENT, "candidate", running.wait(0));

	const candidate denied(stranger, "/candidate", "c", {}, given);
	UNTIL(seen.has("DENIED;") && denied.problem());
	EXPECT(!denied.wait(0));
}

void
a_registration_is_updated_checked_and_drained()
{
	const client admin = connect();
	const resolver web(admin, "web");
	std::atomic<bool> is_broken{false};
	journal seen;
	instance_info info = instance_at("a", 80);
	registration::callbacks given;
	health_check function([&] { return is_broken ? throw std::runtime_error("disk") : SYNOD_PASSING; });

	info.zone = "east";
	info.tags = {"blue"};
	info.metadata = {{"team", "x"}, {"old", "y"}};
	function.interval_ms = 100;
	function.timeout_ms = WAIT_MS;
	function.fall = 1;
	given.on_status = [&](const registration &self, enum synod_service_status now, const std::optional<error> &) {
		seen.add(self.id() + " " + std::to_string(now));
	};
	given.on_check = [&](std::size_t index, synod_health verdict, const std::string &) {
		seen.add(std::to_string(index) + " " + synod_health_name(verdict));
	};
	given.on_exception = seen.handler();
	registration made(admin, "web", info, {function}, {}, given);

	UNTIL(seen.has("a 1;") && seen.has("0 passing;") && web.status().usable == 1);
	made.set_weight(7);
	made.set_metadata("old", std::nullopt);
	made.set_metadata("new", "z");
	made.set_health(SYNOD_WARNING);
	UNTIL(web.list().at(0).health == SYNOD_WARNING);
	const instance_info found = web.list().at(0);
	EXPECT(found.weight == 7 && found.zone == "east" && found.tags == info.tags && found.owner != 0);
	EXPECT(found.metadata == std::map<std::string, std::string>{{"new", "z"}, {"team", "x"}});
	made.set_tags({"primary"});
	UNTIL(web.list().at(0).tags == std::vector<std::string>{"primary"});
	made.set_tags(info.tags);
	UNTIL(web.list().at(0).tags == info.tags);
	THROWS(SYNOD_BAD_ARGUMENT, "weight", made.set_weight(70000));
	THROWS(SYNOD_BAD_ARGUMENT, "zero byte", made.set_metadata("a", std::string("b\0c", 3)));

	is_broken = true;
	UNTIL(seen.has("caught disk;") && made.health() == SYNOD_CRITICAL && !web.choose());
	drain_instance(admin, "web", "a");
	UNTIL(seen.has("a 2;") && made.status() == SYNOD_SERVICE_DRAINED);
	made.deregister();
	EXPECT(!admin.get("/services/web/a"));
	THROWS(SYNOD_CLOSED, "registration", made.status());
}

void
a_drain_outlasts_only_a_failing_program()
{
	const client admin = connect();

	for (const bool fails : {false, true}) {
		try {
			const client program = connect();
			const registration made(program, "failing", instance_at("a", 80));

			drain_instance(admin, "failing", "a");
			UNTIL(made.status() == SYNOD_SERVICE_DRAINED);
			if (fails)
				throw std::domain_error("the database is gone");
		} catch (const std::domain_error &) {
		}
		const registration successor(admin, "failing", instance_at("a", 80));

		EXPECT(successor.status() == (fails ? SYNOD_SERVICE_DRAINED : SYNOD_SERVICE_REGISTERED));
	}
}

void
processes_share_an_instance()
{
	const client one = connect(), other = connect();
	synod_service_options options = {};

	options.shared = 1;
	registration first(one, "shared", instance_at("a", 80), {}, options);
	registration second(other, "shared", instance_at("a", 80), {}, options);

	UNTIL(first.status() == SYNOD_SERVICE_STANDBY || second.status() == SYNOD_SERVICE_STANDBY);
	const bool first_owns = second.status() == SYNOD_SERVICE_STANDBY;
	(first_owns ? first : second).deregister();
	UNTIL((first_owns ? second : first).status() == SYNOD_SERVICE_REGISTERED);
}

void
a_resolver_filters_balances_and_breaks_circuits()
{
	const client admin = connect();
	std::vector<registration> instances;
	std::atomic<std::size_t> known{0};
	std::set<std::string> ids;
	instance_filter filter;
	synod_resolver_options options = {};
	resolver::callbacks given;

	for (const char *id : {"a", "b", "c"}) {
		instance_info info = instance_at(id, 80);

		info.tags = {id[0] == 'c' ? "green" : "blue"};
		info.metadata = {{id, "1"}};
		instances.emplace_back(admin, "pool", info, std::vector<health_check>());
	}
	filter.tags = {"blue"};
	options.balance = SYNOD_ROUND_ROBIN;
	options.breaker.failures = 1;
	options.breaker.open_ms = options.breaker.open_max_ms = 10 * WAIT_MS;
	given.on_change = [&](const resolver &self) { known = self.list().size(); };
	const resolver pool(admin, "pool", filter, options, given);

	EXPECT(pool.wait(2, WAIT_MS) && !pool.wait(3, 1) && pool.list(filter).size() == 2);
	EXPECT(pool.usable(filter).size() == 2);
	UNTIL(known == 3);
	filter = {};
	filter.metadata = {{"c", std::nullopt}};
	EXPECT(pool.list(filter).size() == 1 && pool.list(filter)[0].id == "c");
	filter.health = {SYNOD_CRITICAL};
	EXPECT(pool.list(filter).empty());

	const auto id_of = [](std::optional<pick> chosen) { return chosen->succeeded(), std::string((*chosen)->id); };
	const std::string home = id_of(pool.choose_for("key"));
	for (unsigned i = 0; i < 4; i++) {
		ids.insert(id_of(pool.choose()));
		EXPECT(id_of(pool.choose_for("key")) == home && id_of(pool.choose_for("key", home)) != home);
	}
	EXPECT(ids == std::set<std::string>{"a", "b"} && pool.breaker(home) == SYNOD_BREAKER_CLOSED);
	pool.choose_for("key")->failed();
	EXPECT(pool.breaker(home) == SYNOD_BREAKER_OPEN && pool.status().open == 1 && !pool.breaker("z"));
	EXPECT(id_of(pool.choose_for("key")) != home);
}

void
services_are_administered()
{
	const client admin = connect();
	const instance lasting(admin, "lasting", "a");
	const resolver found(admin, "lasting");
	synod_check_definition external = {};
	synod_registration checked = {};

	external.kind = SYNOD_CHECK_EXTERNAL;
	checked.checks = &external;
	checked.check_count = 1;
	set_service_brake(admin, "lasting", 80);
	lasting.add_from(instance_info("10.0.0.7", 80), checked);
	lasting.report(SYNOD_WARNING, "slow");
	lasting.drain("repair");
	UNTIL(!found.list().empty() && found.list()[0].maintenance == "repair");
	EXPECT(found.list()[0].checks.at(0).output == "slow" && found.list()[0].checks[0].status == SYNOD_WARNING);
	const service_summary summary = list_services(admin).at(0);
	EXPECT(summary.name == "lasting" && summary.instances == 1 && summary.health[SYNOD_DRAINING] == 1);
	EXPECT(summary.brake_percent == 80);
	EXPECT(remove_instance(admin, "lasting", "a") && !remove_instance(admin, "lasting", "a"));
	THROWS(SYNOD_NOT_FOUND, "lasting/a", drain_instance(admin, "lasting", "a"));
}

void
retries_end_with_their_attempts_or_their_budget()
{
	synod_retry_options options = {};
	retry_budget empty(0, 0);

	options.attempts_max = 3;
	options.base_ms = 1;
	options.deadline_ms = WAIT_MS;
	retry_state three(options), none(empty, options);

	EXPECT(three.remaining_ms() > 0 && three.wait() && three.next_delay_ms() && !three.wait());
	EXPECT(!none.next_delay_ms());
}

void
a_cache_follows_its_subtree()
{
	const client admin = connect();
	journal seen;
	tree_cache::callbacks given;

	admin.put("/config", "root");
	given.on_change = [&](const cache_update &update, const cache_snapshot &now) {
		const cache_change &change = update.changes.at(0);

		seen.add(std::string(update.is_initial ? "initial " : "") + change.path + " " +
		         (change.before ? *change.before->data : "-") + " " +
		         (change.after ? *change.after->data : "-") + " " + std::to_string(now.nodes().size()));
	};
	given.on_status = [&](const struct synod_cache_status &now) { seen.add(now.is_loaded ? "loaded" : ""); };
	std::optional<tree_cache> cache(std::in_place, admin, "/config", synod_cache_options(), given);

	EXPECT(cache->wait() && cache->status().is_loaded);
	const std::uint64_t revision = admin.put("/config/a", "1");
	EXPECT(cache->wait(revision, WAIT_MS) && !cache->wait(revision + 1000000, 1));
	const cache_snapshot before = cache->snapshot();
	admin.put("/config/a", "2");
	admin.remove("/config/a");
	UNTIL(seen.has("/config/a 2 - 1;"));
	EXPECT(seen.has("initial /config - root 1;") && seen.has("loaded;") && seen.has("/config/a 1 2 2;"));
	cache.reset();
	EXPECT(before.revision() >= revision && before.get("/config/a")->data == "1" && !before.get("/config/b"));
	EXPECT(before.children("/config").size() == 1 && before.children("/config")[0].name == "a");
}

/* tests/system/library/cplusplus.sh looks for these on stderr. */
void
exceptions_do_not_leave_callbacks()
{
	const client admin = connect();
	std::atomic<unsigned> calls{0};
	tree_cache::callbacks given;

	admin.put("/throwing", "");
	given.on_change = [&](const cache_update &, const cache_snapshot &) {
		calls++;
		throw std::runtime_error("from a callback");
	};
	const tree_cache unhandled(admin, "/throwing", {}, given);
	given.on_exception = [](std::exception_ptr) { throw std::runtime_error("from a handler"); };
	const tree_cache badly_handled(admin, "/throwing", {}, given);
	UNTIL(calls == 2);
	admin.put("/throwing", "again");
	UNTIL(calls == 4);
}

void
destruction_waits_for_a_running_callback_except_after_a_fork()
{
	const client admin = connect();
	auto captured = std::make_shared<int>();
	std::atomic<bool> has_entered{false}, may_return{false}, has_returned{false};
	resolver::callbacks given;
	int status = -1;

	given.on_change = [&, captured](const resolver &) {
		has_entered = true;
		UNTIL(may_return);
		has_returned = true;
	};
	std::optional<resolver> blocked(std::in_place, admin, "any", instance_filter(), synod_resolver_options(),
	                                given);
	given = {};
	UNTIL(has_entered);

	const pid_t child = fork();
	if (child == 0) {
		alarm(WAIT_MS / 1000);
		THROWS(SYNOD_FORKED, "resolver", blocked->choose());
		blocked.reset();
		std::_Exit(0);
	}
	EXPECT(waitpid(child, &status, 0) == child && status == 0);

	std::thread destroying([&] {
		blocked.reset();
		EXPECT(has_returned && captured.use_count() == 1);
	});
	may_return = true;
	destroying.join();
}

/* The function that destroys its own object must stay intact until it returns. */
void
callbacks_may_destroy_their_objects()
{
	const client admin = connect();
	auto captured = std::make_shared<std::string>("intact");
	std::optional<resolver> found;
	std::optional<registration> made;
	std::mutex constructing;
	journal seen;

	{
		const std::lock_guard<std::mutex> held(constructing);
		const auto destroy = [&constructing, &seen, captured](auto &object) {
			const std::lock_guard<std::mutex> constructed(constructing);

			object.reset();
			seen.add(captured.use_count() > 1 ? *captured : "destroyed");
		};
		resolver::callbacks resolving;
		registration::callbacks registering;
		health_check function([&made, destroy] { return destroy(made), SYNOD_PASSING; });

		resolving.on_change = [&found, destroy](const resolver &) { destroy(found); };
		registering.on_status = [](auto &&...) {};
		found.emplace(admin, "own", instance_filter(), synod_resolver_options(), resolving);
		made.emplace(admin, "own", instance_at("a", 80), std::vector<health_check>{function},
		             synod_service_options(), registering);
	}
	UNTIL(seen.text() == "intact;intact;" && captured.use_count() == 1);
}

void
an_item_stays_queued_until_it_is_acknowledged()
{
	const client admin, other;
	const work_queue jobs(admin, "/jobs");

	jobs.put("a");
	EXPECT(jobs.claim()->data() == "a");
	auto job = work_queue(other, "/jobs").claim(0);
	EXPECT(job && !jobs.claim(0) && !jobs.claim(10));
	check(synod_session_end(admin.native(), synod_session_id(other.native()), nullptr, nullptr), "end");
	EXPECT(!job->ack());
	EXPECT(job->deliveries() == 2);
	job = jobs.claim(WAIT_MS);
	EXPECT(job->deliveries() == 3 && job->ack() && admin.list("/jobs").empty());
}

void
only_the_current_claim_stores_a_result()
{
	const client admin;
	const work_queue jobs(admin, "/results");
	synod_operation store = {};

	store.op = SYNOD_OP_SET;
	store.path = "/results/last";
	jobs.put("a");
	auto stale = jobs.claim();
	THROWS(SYNOD_NOT_FOUND, "/results", stale->ack_with({store}));
	admin.put(store.path, "begun", stale->fenced());
	check(synod_queue_release(admin.native(), stale->path().c_str(), stale->token(), 0), "release");
	auto job = jobs.claim(WAIT_MS);
	THROWS(SYNOD_FENCED, "/results", admin.put(store.path, "late", stale->fenced()));
	EXPECT(!stale->ack_with({store}));
	EXPECT(job->ack_with({store}) && admin.list("/results").size() == 1);
	admin.remove(store.path); /* for the next compiler's run */
}

void
a_path_is_not_cut_at_a_zero_byte()
{
	const client admin;

	THROWS(SYNOD_BAD_ARGUMENT, "zero byte", admin.remove(std::string("/jobs\0/a", 8)));
	THROWS(SYNOD_BAD_ARGUMENT, "zero byte", registration(admin, std::string("a\0b", 3), instance_at("a", 80)));
}

void
destructors_return_during_an_outage(pid_t member)
{
	synod_options options = {};

	options.session_timeout_ms = options.call_timeout_ms = 10 * WAIT_MS;
	const client patient({}, options);
	const work_queue jobs(patient, "/jobs");
	std::vector<std::thread> threads;
	std::atomic<unsigned> ended{0};

	jobs.put("a");
	std::shared_ptr<void> objects[] = {
		std::make_shared<lock>(patient, "/outage"), std::make_shared<candidate>(patient, "/outage-2", "a"),
		std::make_shared<leadership>(patient, "/outage-3", "a"), std::make_shared<claimed_item>(*jobs.claim()),
		std::make_shared<registration>(patient, "outage", instance_info("0.0.0.0", 80))};
	kill(member, SIGSTOP);
	for (auto &object : objects)
		threads.emplace_back([&] {
			object.reset();
			ended++;
		});
	UNTIL(ended == threads.size());
	kill(member, SIGCONT);
	for (auto &thread : threads)
		thread.join();
	for (const char *path : {"/outage", "/outage-2", "/outage-3", "/services/outage"})
		UNTIL(patient.list(path).empty());
	EXPECT(jobs.claim(WAIT_MS)->ack());
}

} /* namespace */

int
main(int count, char **arguments)
{
	EXPECT(count == 3);
	stranger_credentials = arguments[1];
	services_are_administered();
	exceptions_have_the_reason();
	released_forms_still_work();
	an_election_is_observed_from_campaign_to_resignation();
	failures_of_campaigns_and_observers_are_reported();
	a_candidate_campaigns_again();
	a_registration_is_updated_checked_and_drained();
	a_drain_outlasts_only_a_failing_program();
	processes_share_an_instance();
	a_resolver_filters_balances_and_breaks_circuits();
	retries_end_with_their_attempts_or_their_budget();
	a_cache_follows_its_subtree();
	exceptions_do_not_leave_callbacks();
	destruction_waits_for_a_running_callback_except_after_a_fork();
	callbacks_may_destroy_their_objects();
	an_item_stays_queued_until_it_is_acknowledged();
	only_the_current_claim_stores_a_result();
	a_path_is_not_cut_at_a_zero_byte();
	destructors_return_during_an_outage(std::stoi(arguments[2]));
}
