/*
 * A thread pool that takes jobs from a queue, and shuts down cleanly without losing a job.
 *
 *     c++ -std=c++17 -pthread workers.cc $(pkg-config --cflags --libs synod) -o workers
 *     ./workers 4 100 &      start four threads and enqueue 100 jobs
 *     kill %1                each thread finishes its current job and exits
 */
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#include <synod/synod.hpp>

static const char queue[] = "/example/jobs";

/* Processes jobs until the thread's calls are cancelled. */
static void
work(const synodpp::client &client, const synodpp::cancel &stop, int number)
{
	synodpp::cancel::scope scope(stop);
	synod_result *job = nullptr;
	int code;

	while ((code = synod_queue_take(client.native(), queue, 3600000, &job)) == SYNOD_OK) {
		std::printf("worker %d: %s\n", number, static_cast<const char *>(job->node.data));
		synod_result_free(job);
	}
	synod_result_free(job);
	std::printf("worker %d ends: %s\n", number, synod_error_name(code));
}

int
main(int argc, char **argv)
{
	int thread_count = argc > 1 ? std::atoi(argv[1]) : 4;
	int job_count = argc > 2 ? std::atoi(argv[2]) : 0;
	std::vector<std::thread> threads;
	sigset_t ends;
	int signal;

	std::setvbuf(stdout, nullptr, _IOLBF, 0);
	sigemptyset(&ends);
	sigaddset(&ends, SIGINT);
	sigaddset(&ends, SIGTERM);
	pthread_sigmask(SIG_BLOCK, &ends, nullptr); /* for sigwait(), in every thread */
	try {
		synodpp::client client;
		synodpp::cancel stop;

		for (int i = 1; i <= job_count; i++) {
			std::string job = "job " + std::to_string(i);

			synodpp::check(synod_queue_put(client.native(), queue, job.data(), job.size()), queue);
		}
		for (int i = 1; i <= thread_count; i++)
			threads.emplace_back([&client, &stop, i] { work(client, stop, i); });
		sigwait(&ends, &signal);
		stop.call();
		for (std::thread &thread : threads)
			thread.join();
	} catch (const synodpp::error &error) {
		std::printf("%s (%s)\n", error.what(), error.hint());
		return 1;
	}
	return 0;
}
