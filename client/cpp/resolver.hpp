/* Finding instances, and balancing calls between them.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_RESOLVER_HPP
#define SYNOD_CPP_RESOLVER_HPP

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "callbacks.hpp"
#include "client.hpp"
#include "instance_info.hpp"

namespace synodpp {

/* One call to an instance.  Unless it is said to have succeeded it counts as failed. */
class pick {
public:
	explicit pick(const synod_pick &picked) : picked_(picked) {}
	pick(pick &&other) noexcept : picked_(other.picked_), outcome_(other.outcome_), is_done_(other.is_done_)
	{
		other.is_done_ = true;
	}
	pick(const pick &) = delete;
	pick &operator=(const pick &) = delete;
	pick &operator=(pick &&) = delete;
	~pick()
	{
		if (!is_done_)
			synod_pick_done(&picked_, outcome_);
	}
	const synod_instance &operator*() const noexcept { return *picked_.instance; }
	const synod_instance *operator->() const noexcept { return picked_.instance; }
	void succeeded() noexcept { outcome_ = SYNOD_SUCCEEDED; }
	void failed() noexcept { outcome_ = SYNOD_FAILED; }
	void abandoned() noexcept { outcome_ = SYNOD_ABANDONED; }

private:
	synod_pick picked_;
	synod_outcome outcome_ = SYNOD_FAILED;
	bool is_done_ = false;
};

/* A local copy of a service's instances.  Its const functions may be called by many threads. */
class resolver {
public:
	struct callbacks {
		/* The instances, the staleness or the mass-expiry state have changed. */
		std::function<void(const resolver &)> on_change;
		exception_handler on_exception;
	};

	resolver(const client &owner, const std::string &service, const synod_resolver_options &options = {})
	{
		check(synod_resolver_open(owner.native(), detail::c_text(service), &options, opened_.out()), service);
	}

	/* FILTER replaces the filter in OPTIONS, which also have the balancing rule and the breakers. */
	resolver(const client &owner, const std::string &service, const instance_filter &filter,
	         synod_resolver_options options, callbacks given = callbacks())
	{
		detail::converter converter;

		options.filter = converter.convert(filter);
		if (given.on_change) {
			detail::refuse_c_callbacks(options.on_change != nullptr, service);
			opened_.keep(std::move(given), service);
			options.on_change = changed;
			options.context = opened_.context();
		}
		check(synod_resolver_open(owner.native(), detail::c_text(service), &options, opened_.out()), service);
	}
	synod_resolver *native() const noexcept { return opened_.get(); }

	/* Whether COUNT instances can be picked within TIMEOUT_MS. */
	bool wait(std::size_t count, unsigned timeout_ms) const
	{
		int code = synod_resolver_wait(native(), count, timeout_ms);

		if (code != SYNOD_TIMEOUT)
			explain(code);
		return code == SYNOD_OK;
	}

	/* An instance for one call, or nothing when none can take it now. */
	std::optional<pick> choose(const synod_pick_options &options = {}) const
	{
		synod_pick picked = {};
		int code = synod_resolver_pick(native(), &options, &picked);

		if (code == SYNOD_NOT_FOUND || code == SYNOD_BUSY)
			return std::nullopt;
		explain(code);
		return std::optional<pick>(std::in_place, picked);
	}

	/* Choose the instance of KEY, whatever the rule: see synod_resolver_use_keys().  AVOID is the id
	 * of an instance to avoid if there is another. */
	std::optional<pick> choose_for(std::string_view key, const std::string &avoid = {}) const
	{
		synod_pick_options options = {};

		explain(synod_resolver_use_keys(native()));
		options.key = key.empty() ? "" : key.data();
		options.key_size = key.size();
		options.avoid = avoid.empty() ? nullptr : detail::c_text(avoid);
		return choose(options);
	}

	/* Return all instances of the service by id, whatever their health and the resolver's filter. */
	std::vector<instance_info> list() const { return copy(nullptr); }

	/* Return the instances that match FILTER, including suspects. */
	std::vector<instance_info> list(const instance_filter &filter) const
	{
		detail::converter converter;
		const synod_filter converted = converter.convert(filter);

		return copy(&converted);
	}

	/* Like list(), but with silent instances only while they are in use. */
	std::vector<instance_info> usable(const instance_filter &filter = {}) const
	{
		detail::converter converter;
		synod_filter converted = converter.convert(filter);

		converted.usable_only = 1;
		return copy(&converted);
	}

	struct synod_resolver_status status() const
	{
		struct synod_resolver_status now = {};

		synod_resolver_status(native(), &now);
		return now;
	}

	/* Return why the resolver does not follow the ensemble at present, if it does not. */
	std::optional<error> problem() const
	{
		return detail::problem_of(synod_resolver_problem, native(), "resolver");
	}

	/* Return the state of an instance's circuit breaker, or nothing for an unknown ID. */
	std::optional<synod_breaker_state> breaker(const std::string &id) const
	{
		synod_breaker_state state = SYNOD_BREAKER_CLOSED;
		const int code = synod_resolver_breaker(native(), detail::c_text(id), &state);

		if (code == SYNOD_NOT_FOUND)
			return std::nullopt;
		explain(code);
		return state;
	}

private:
	struct closer {
		void operator()(synod_resolver *opened) const noexcept { synod_resolver_close(opened); }
	};
	detail::handle<synod_resolver, closer> opened_;

	resolver(detail::borrowed tag, synod_resolver *opened) : opened_(tag, opened) {}

	/* Throw unless CODE is SYNOD_OK, with the member's explanation of a denial. */
	void explain(int code) const
	{
		if (code == SYNOD_DENIED) {
			if (std::optional<error> known = problem(); known && known->code() == code)
				throw *known;
		}
		check(code, "resolver");
	}

	std::vector<instance_info> copy(const synod_filter *filter) const
	{
		synod_instances *raw = nullptr;
		const int code = synod_resolver_list(native(), filter, &raw);
		const std::unique_ptr<synod_instances, void (*)(synod_instances *)> got(raw, synod_instances_free);
		std::vector<instance_info> instances;

		explain(code);
		instances.reserve(got->count);
		for (std::size_t i = 0; i < got->count; i++)
			instances.emplace_back(*got->instances[i]);
		return instances;
	}

	static void changed(void *context, synod_resolver *opened) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const detail::entry_with<callbacks> &kept) {
			kept.callbacks.on_change(resolver(detail::borrowed(), opened));
		});
	}
};

} /* namespace synodpp */

#endif
