/* For each SERVICE TAG ZONE in the arguments, prints the usable instances' numbers on a line. */
#include <iostream>

#include <synod/synod.hpp>

int
main(int argc, char **argv)
{
	synodpp::client client;

	for (int i = 1; i + 2 < argc; i += 3) {
		synodpp::resolver resolver(client, argv[i]);
		synodpp::instance_filter filter;

		if (argv[i + 1][0] != '\0')
			filter.tags = {argv[i + 1]};
		if (argv[i + 2][0] != '\0')
			filter.zone = argv[i + 2];
		if (!resolver.wait(0, 120000))
			return 1;
		for (const synodpp::instance_info &instance : resolver.usable(filter))
			std::cout << instance.id.back();
		std::cout << '\n';
	}
	return 0;
}
