/* Elections that campaign again after each term.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_CANDIDATE_HPP
#define SYNOD_CPP_CANDIDATE_HPP

#include <climits>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "callbacks.hpp"
#include "client.hpp"

namespace synodpp {

/* One period of leadership.  A copy stays valid after the term has ended. */
class leader_term {
public:
	explicit leader_term(const synod_term &from) noexcept : term_(from) {}
	std::uint64_t token() const noexcept { return term_.token; }

	/* Return OPTIONS for a write that is refused once this term has ended. */
	synod_write_options fenced(synod_write_options options = {}) const noexcept
	{
		options.guard = term_.guard;
		return options;
	}

private:
	synod_term term_;
};

/* Campaigns, without blocking, until the end of the object: see synod_candidate_open(). */
class candidate {
public:
	struct callbacks {
		std::function<void(const candidate &, const leader_term &)> on_elected;
		/* The last argument is the reason, as in struct synod_candidate_options.  Closing the
		 * candidate calls it too, unless that happens in a callback. */
		std::function<void(const candidate &, const leader_term &, int)> on_deposed;
		/* Campaigning has failed, and is tried again.  See also problem(). */
		std::function<void(const error &)> on_error;
		exception_handler on_exception;
	};

	candidate(const client &owner, const std::string &path, std::string_view value,
	          const synod_candidate_options &options = {})
	{
		open(owner, path, value, options);
	}

	candidate(const client &owner, const std::string &path, std::string_view value,
	          synod_candidate_options options, callbacks given)
	{
		detail::refuse_c_callbacks(options.on_elected != nullptr || options.on_deposed != nullptr ||
		                                   options.on_error != nullptr || options.on_closed != nullptr,
		                           path);
		const entry &kept = opened_.keep(std::move(given), path);

		options.context = opened_.context();
		options.on_elected = kept.callbacks.on_elected ? elected : nullptr;
		options.on_deposed = kept.callbacks.on_deposed ? deposed : nullptr;
		options.on_error = kept.callbacks.on_error ? failed : nullptr;
		open(owner, path, value, options);
	}
	synod_candidate *native() const noexcept { return opened_.get(); }

	/* Return the current term, or nothing if the candidate does not lead within TIMEOUT_MS. */
	std::optional<leader_term> wait(unsigned timeout_ms = UINT_MAX) const
	{
		synod_term term = {};
		const int code = synod_candidate_wait(native(), timeout_ms, &term);

		if (code == SYNOD_TIMEOUT)
			return std::nullopt;
		check(code, "candidate");
		return leader_term(term);
	}

	/* Return how long TERM is still certain to last. */
	unsigned remaining_ms(const leader_term &term) const
	{
		return synod_candidate_remaining_ms(native(), term.token());
	}

	/* End TERM, and join the end of the queue; false if it had already ended. */
	bool yield(const leader_term &term) const
	{
		const int code = synod_candidate_yield(native(), term.token());

		if (code != SYNOD_NOT_HELD)
			check(code, "yield");
		return code == SYNOD_OK;
	}

	/* Replace the value, for this and all later terms. */
	void proclaim(std::string_view value, unsigned timeout_ms = 0) const
	{
		check(synod_candidate_proclaim(native(), value.data(), value.size(), timeout_ms), "proclaim");
	}

	/* Return why campaigning currently fails, if it does. */
	std::optional<error> problem() const
	{
		return detail::problem_of(synod_candidate_problem, native(), "candidate");
	}

	/* Step down and stop campaigning now.  The object is closed even if this throws. */
	void close(unsigned timeout_ms = 0)
	{
		int code = SYNOD_OK;

		opened_.close_with([&](synod_candidate *opened) { code = synod_candidate_close(opened, timeout_ms); });
		check(code, "candidate");
	}

private:
	using entry = detail::entry_with<callbacks>;
	struct closer {
		void operator()(synod_candidate *opened) const noexcept
		{
			synod_candidate_close(opened, detail::destructor_wait_ms);
		}
	};
	detail::handle<synod_candidate, closer> opened_;

	candidate(detail::borrowed tag, synod_candidate *opened) : opened_(tag, opened) {}

	void open(const client &owner, const std::string &path, std::string_view value,
	          const synod_candidate_options &options)
	{
		check(synod_candidate_open(owner.native(), detail::c_text(path), value.data(), value.size(), &options,
		                           opened_.out()),
		      path);
	}

	static void elected(void *context, synod_candidate *opened, const synod_term *term) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const entry &kept) {
			kept.callbacks.on_elected(candidate(detail::borrowed(), opened), leader_term(*term));
		});
	}

	static void deposed(void *context, synod_candidate *opened, const synod_term *term, int why) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const entry &kept) {
			kept.callbacks.on_deposed(candidate(detail::borrowed(), opened), leader_term(*term), why);
		});
	}

	static void failed(void *context, synod_candidate *, int code, const char *message) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const entry &kept) {
			kept.callbacks.on_error(detail::error_of(code, kept.about, message));
		});
	}
};

} /* namespace synodpp */

#endif
