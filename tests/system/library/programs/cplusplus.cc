/* A program in C++: objects end what they stand for, errors are exceptions. */
#include <iostream>

#include <synod/synod.hpp>

int
main()
{
	try {
		synodpp::client client;
		synodpp::trace trace("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
		bool is_over = false;

		for (unsigned i = 0; !is_over; i++) {
			synodpp::lock lock(client, "/cplusplus-lock");
			synod_write_options fenced = lock.fenced();

			fenced.make_parents = true;
			client.put("/progress/cplusplus", std::to_string(i), fenced);
			is_over = client.get("/over").has_value();
		}
		return 0;
	} catch (const synodpp::error &error) {
		std::cerr << error.what() << '\n';
		return 1;
	}
}
