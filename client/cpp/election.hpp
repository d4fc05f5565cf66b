/* Elections, their leaders and their observers.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_ELECTION_HPP
#define SYNOD_CPP_ELECTION_HPP

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "callbacks.hpp"
#include "client.hpp"

namespace synodpp {

/* Leadership, from being elected to the end of the object.  To campaign again, see `candidate`. */
class leadership {
public:
	struct callbacks {
		/* If set, the constructor does not wait: this or on_failed follows, unless the object
		 * ends first. */
		std::function<void(const leadership &)> on_elected;
		std::function<void(const error &)> on_failed;
		/* The leadership is lost, or may be.  Resigning does not call it. */
		std::function<void(const leadership &)> on_deposed;
		exception_handler on_exception;
	};

	leadership(const client &owner, const std::string &path, std::string_view value,
	           synod_election_options options = {})
	{
		campaign(owner, path, value, options);
	}

	leadership(const client &owner, const std::string &path, std::string_view value,
	           synod_election_options options, callbacks given)
	{
		detail::refuse_c_callbacks(options.on_elected != nullptr || options.on_deposed != nullptr, path);
		entry &kept = won_.keep(std::move(given), path);

		options.context = won_.context();
		options.on_deposed = kept.callbacks.on_deposed ? deposed : nullptr;
		if (kept.callbacks.on_elected) {
			options.on_elected = elected;
			options.message = kept.message;
			options.message_size = sizeof kept.message;
		}
		campaign(owner, path, value, options);
	}
	synod_election *native() const noexcept { return won_.get(); }
	std::uint64_t token() const { return synod_election_token(native()); }
	unsigned remaining_ms() const { return synod_election_remaining_ms(native()); }

	synod_write_options fenced(synod_write_options options = {}) const
	{
		options.guard = native() != nullptr ? synod_election_guard(native()) : last_guard_;
		return options;
	}

	/* Replace the leader's value.  Throws SYNOD_FENCED or SYNOD_NOT_HELD if it does not lead. */
	void proclaim(std::string_view value, unsigned timeout_ms = 0) const
	{
		if (native() == nullptr)
			throw error(SYNOD_NOT_HELD, "proclaim");
		check(synod_election_proclaim(native(), value.data(), value.size(), timeout_ms), "proclaim");
	}

	/* Step down or stop campaigning now; false if the leadership had already ended.  The object is
	 * closed even if this throws, and later writes with fenced() fail. */
	bool resign(unsigned timeout_ms = 0)
	{
		int code = SYNOD_NOT_HELD;

		last_guard_ = fenced().guard;
		won_.close_with([&](synod_election *won) { code = synod_election_resign(won, timeout_ms); });
		if (code != SYNOD_NOT_HELD)
			check(code, "resign");
		return code == SYNOD_OK;
	}

private:
	using entry = detail::entry_with<callbacks>;
	struct resigner {
		void operator()(synod_election *won) const noexcept
		{
			synod_election_resign(won, detail::destructor_wait_ms);
		}
	};
	detail::handle<synod_election, resigner> won_;
	synod_guard last_guard_ = {};

	leadership(detail::borrowed tag, synod_election *won) : won_(tag, won) {}

	void campaign(const client &owner, const std::string &path, std::string_view value,
	              synod_election_options options)
	{
		const bool is_ours = options.message == nullptr || options.on_elected == elected;
		reason why(options, options.on_elected != nullptr);
		const int code = synod_election_campaign(owner.native(), detail::c_text(path), value.data(), value.size(),
		                                         &options, won_.out());

		if (code != SYNOD_OK)
			throw detail::error_of(code, path, is_ours ? options.message : nullptr);
	}

	static void elected(void *context, synod_election *won, int code) noexcept
	{
		if (won == nullptr && code == SYNOD_CANCELLED)
			return;
		detail::dispatch<callbacks>(context, [&](const entry &kept) {
			if (code == SYNOD_OK)
				kept.callbacks.on_elected(leadership(detail::borrowed(), won));
			else
				detail::deliver(kept.callbacks.on_failed,
				                detail::error_of(code, kept.about, kept.message));
		});
	}

	static void deposed(void *context, synod_election *won) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const entry &kept) {
			kept.callbacks.on_deposed(leadership(detail::borrowed(), won));
		});
	}
};

/* The leader of an election at REVISION. */
struct leader_info {
	std::string value;
	std::uint64_t token;
	std::uint64_t session;
	std::uint64_t revision;
};

/* Return the leader of the election at PATH, or nothing if there is none. */
inline std::optional<leader_info>
find_leader(const client &owner, const std::string &path, unsigned timeout_ms = 0)
{
	synod_call call = {};
	synod_result *raw = nullptr;

	call.timeout_ms = timeout_ms;
	const int code = synod_election_leader(owner.native(), detail::c_text(path), &call, &raw);
	const result got(raw);

	if (code == SYNOD_NOT_FOUND)
		return std::nullopt;
	if (code != SYNOD_OK)
		throw detail::error_of(code, path, got ? got->message : nullptr);
	return leader_info{node(got->node, got->revision).data.value_or(""), got->node.stat.token,
	                   got->node.stat.owner, got->revision};
}

/* Follows an election as long as the object lives. */
class leader_observer {
public:
	struct callbacks {
		/* Called with the current leader, and then whenever the leader or its value changes.
		 * Nothing means that there is none, or that it is unknown: on_error then follows. */
		std::function<void(const std::optional<leader_info> &)> on_leader;
		/* The observer may no longer watch the election.  It keeps trying. */
		std::function<void(const error &)> on_error;
		exception_handler on_exception;
	};

	leader_observer(const client &owner, const std::string &path, callbacks given)
	{
		if (!given.on_leader)
			throw detail::error_of(SYNOD_BAD_ARGUMENT, path, "on_leader is not set");
		opened_.keep(std::move(given), path);
		check(synod_election_observe(owner.native(), detail::c_text(path), changed, opened_.context(), opened_.out()),
		      path);
	}
	synod_observer *native() const noexcept { return opened_.get(); }

private:
	using entry = detail::entry_with<callbacks>;
	struct closer {
		void operator()(synod_observer *opened) const noexcept { synod_observer_close(opened); }
	};
	detail::handle<synod_observer, closer> opened_;

	static std::optional<leader_info> copy(const synod_leader &from)
	{
		const char *value = from.value != nullptr ? static_cast<const char *>(from.value) : "";

		if (from.token == 0)
			return std::nullopt;
		return leader_info{std::string(value, from.size), from.token, from.session, from.revision};
	}

	static void changed(void *context, const synod_leader *now) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const entry &kept) { kept.callbacks.on_leader(copy(*now)); });
		if (now->error == SYNOD_OK)
			return;
		detail::dispatch<callbacks>(context, [&](const entry &kept) {
			detail::deliver(kept.callbacks.on_error,
			                detail::error_of(now->error, kept.about, now->message));
		});
	}
};

} /* namespace synodpp */

#endif
