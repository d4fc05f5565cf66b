/*
 * Registration, lookup, an election and a lock.  Run it with `make example-cpp`, or:
 *
 *     c++ -std=c++23 tour_cpp.cc $(pkg-config --cflags --libs synod) -o tour_cpp && ./tour_cpp
 *
 * Each object ends with its scope: the instance is removed, the leader resigns, the lock is released.
 */
#include <iostream>
#include <string>

#include <synod/synod.hpp>

static void
look_up(const synodpp::client &client)
{
	synodpp::resolver resolver(client, "tour-cpp");

	resolver.wait(1, 30000);
	auto instance = resolver.choose().value();

	std::cout << "looked up tour-cpp: " << instance->address << ':' << instance->port << '\n';
	instance.succeeded(); /* the result of calling it */
}

static void
lead(const synodpp::client &client)
{
	synodpp::leadership term(client, "/example/tour/leader", "C++");

	client.put("/example/tour/last", "C++", term.fenced()); /* fails once the term has ended */
	std::cout << "elected with token " << term.token() << '\n';
}

static void
count_run(const synodpp::client &client)
{
	synodpp::lock lock(client, "/example/tour/lock");
	auto node = client.get("/example/tour/runs");
	long runs = node ? std::stol(node->data.value_or("0")) + 1 : 1;

	client.put("/example/tour/runs", std::to_string(runs), lock.fenced());
	std::cout << "counted run " << runs << " under the lock\n";
}

int
main()
{
	try {
		synodpp::client client;
		/* A real server listens before it registers. */
		synodpp::registration self(client, "tour-cpp", synodpp::instance_info("127.0.0.1", 8080));

		std::cout << "registered " << self.id() << '\n';
		look_up(client);
		lead(client);
		count_run(client);
	} catch (const std::exception &error) {
		std::cerr << error.what() << '\n';
		return 1;
	}
	return 0;
}
