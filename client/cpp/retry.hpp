/* Retries with backoff.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_RETRY_HPP
#define SYNOD_CPP_RETRY_HPP

#include <optional>

#include "../discovery.h"

namespace synodpp {

/* Shared by related calls in any threads, and must outlive them: see struct synod_retry_budget. */
class retry_budget {
public:
	retry_budget(unsigned percent, unsigned per_second) noexcept
	{
		budget_.percent = percent;
		budget_.per_second = per_second;
	}
	retry_budget(const retry_budget &) = delete;
	retry_budget &operator=(const retry_budget &) = delete;
	synod_retry_budget *native() noexcept { return &budget_; }

private:
	synod_retry_budget budget_ = {};
};

/* The attempts of one call.  Construct it before the first one. */
class retry_state {
public:
	explicit retry_state(const synod_retry_options &options = {}) noexcept { synod_retry_begin(&retry_, &options); }
	explicit retry_state(retry_budget &budget, synod_retry_options options = {}) noexcept
	{
		options.budget = budget.native();
		synod_retry_begin(&retry_, &options);
	}

	/* After a failed attempt, return the delay before the next; or nothing if the attempts, the
	 * budget or the deadline are exhausted. */
	std::optional<unsigned> next_delay_ms() noexcept
	{
		unsigned delay_ms = 0;

		if (!synod_retry_next(&retry_, &delay_ms))
			return std::nullopt;
		return delay_ms;
	}

	/* After a failed attempt, sleep for that delay and return true; or return false. */
	bool wait() noexcept { return synod_retry_wait(&retry_); }
	unsigned remaining_ms() const noexcept { return synod_retry_remaining_ms(&retry_); }

private:
	synod_retry retry_ = {};
};

} /* namespace synodpp */

#endif
