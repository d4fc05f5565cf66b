/*
 * First steps in C++: put, get, list, a lock whose writes are fenced, and an error.
 *
 *     c++ -std=c++23 quickstart_cpp.cc $(pkg-config --cflags --libs synod) -o quickstart_cpp
 *     ./quickstart_cpp 127.0.0.1:7400
 *
 * Omit the address to use $SYNOD_ENDPOINTS, or a member on this machine.
 */
#include <iostream>

#include <synod/synod.hpp>

int
main(int argc, char **argv)
{
	try {
		synodpp::client client(argc > 1 ? argv[1] : "");
		synod_write_options with_parents = {};

		with_parents.make_parents = true;
		client.put("/quickstart/greeting", "hello", with_parents);
		for (const auto &child : client.list("/quickstart"))
			std::cout << child.path << " = " << child.data.value_or("(no data)") << '\n';
		std::cout << "/nothing " << (client.get("/nothing") ? "exists" : "does not exist") << '\n';

		/* Blocks until granted, and releases the lock at the end of the scope. */
		synodpp::lock lock(client, "/quickstart/lock");

		client.put("/quickstart/holder", "me", lock.fenced());
		std::cout << "written under the lock with token " << lock.token() << '\n';
		client.create("/quickstart/greeting", "hello again");
	} catch (const synodpp::error &error) {
		std::cout << error.what() << " (" << error.name() << ")\n  " << error.hint() << '\n';
		return error.code() == SYNOD_EXISTS ? 0 : 1;
	}
	return 1; /* not reached: create() throws because the node exists */
}
