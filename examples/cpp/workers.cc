/*
 * A thread pool that claims jobs from a queue, and shuts down cleanly without losing a job.
 *
 *     c++ -std=c++23 -pthread workers.cc $(pkg-config --cflags --libs synod) -o workers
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

/* Processes jobs until the thread's calls are cancelled. */
static void
work(const synodpp::work_queue &jobs, const synodpp::cancel &stop, int number)
{
	synodpp::cancel::scope scope(stop);

	try {
		while (auto job = jobs.claim()) {
			std::printf("worker %d: %s\n", number, std::string(job->data()).c_str());
			job->ack(); /* if the process dies before this, another worker gets the job */
		}
	} catch (const synodpp::error &error) {
		std::printf("worker %d ends: %s\n", number, error.name());
	}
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
		synodpp::work_queue jobs(client, "/example/jobs");
		synodpp::cancel stop;

		for (int i = 1; i <= job_count; i++)
			jobs.put("job " + std::to_string(i));
		for (int i = 1; i <= thread_count; i++)
			threads.emplace_back([&jobs, &stop, i] { work(jobs, stop, i); });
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
