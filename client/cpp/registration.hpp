/* Instances that live as long as their program.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_REGISTRATION_HPP
#define SYNOD_CPP_REGISTRATION_HPP

#include <cstddef>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "callbacks.hpp"
#include "client.hpp"
#include "instance_info.hpp"

namespace synodpp {

/* A check that this program runs: see struct synod_check.  0 selects the default. */
struct health_check {
	synod_check_kind kind;
	std::string target;
	/* SYNOD_CHECK_FUNCTION.  It runs on its own thread, and may block.  An exception is critical. */
	std::function<synod_health()> run;
	unsigned interval_ms = 0, timeout_ms = 0, rise = 0, fall = 0;

	health_check(synod_check_kind how, std::string what) : kind(how), target(std::move(what)) {}
	explicit health_check(std::function<synod_health()> function)
		: kind(SYNOD_CHECK_FUNCTION), run(std::move(function))
	{
	}
};

/* An instance of a service, registered as long as the object lives.  If it ends while an exception
 * unwinds the stack, an operator's drain stays: see synod_service_keep_drain(). */
class registration {
public:
	struct callbacks {
		/* If set, the constructor does not wait.  The last argument is the error that keeps the
		 * registration pending or has ended it. */
		std::function<void(const registration &, enum synod_service_status, const std::optional<error> &)>
			on_status;
		/* Called with the index of a check, its verdict, and a description of its result. */
		std::function<void(std::size_t, synod_health, const std::string &)> on_check;
		exception_handler on_exception; /* also for check functions, on their threads */
	};

	registration(const client &owner, const std::string &service, synod_service_options options)
	{
		reason why(options, options.on_status != nullptr);
		int code = synod_service_register(owner.native(), detail::c_text(service), &options, made_.out());

		check(code, service + why.text());
	}

	/* Register INFO without checks.  As a template, it leaves braced lists to the constructor above. */
	template <typename Info, typename = std::enable_if_t<std::is_base_of_v<instance_info, Info>>>
	registration(const client &owner, const std::string &service, const Info &info)
		: registration(owner, service, info, {})
	{
	}

	/* Register INFO with CHECKS, which replace the instance and the checks in OPTIONS.  Set
	 * options.shared if several processes register the same instance. */
	registration(const client &owner, const std::string &service, const instance_info &info,
	             const std::vector<health_check> &checks, synod_service_options options = {},
	             callbacks given = callbacks())
	{
		detail::refuse_c_callbacks(options.on_status != nullptr || options.on_check != nullptr, service);
		const std::vector<synod_check> converted = keep_checks(checks, given.on_exception, service);
		entry &kept = made_.keep(std::move(given), service);
		detail::converter converter;

		options.instance = converter.convert(info);
		options.checks = converted.data();
		options.check_count = converted.size();
		options.context = made_.context();
		options.on_status = kept.callbacks.on_status ? status_changed : nullptr;
		options.on_check = kept.callbacks.on_check ? check_decided : nullptr;
		options.message = kept.message;
		options.message_size = sizeof kept.message;
		const int code = synod_service_register(owner.native(), detail::c_text(service), &options, made_.out());

		if (code != SYNOD_OK)
			throw detail::error_of(code, service, kept.message);
	}

	registration(registration &&) noexcept = default;
	registration &operator=(registration &&other) noexcept
	{
		made_ = std::move(other.made_); /* first: the old instance uses its checks until it is gone */
		functions_ = std::move(other.functions_);
		return *this;
	}

	synod_service *native() const noexcept { return made_.get(); }
	std::string id() const { return synod_service_id(open()); }
	enum synod_service_status status() const { return synod_service_status(open()); }
	/* Return the health that results from the program's own and its checks. */
	synod_health health() const { return synod_service_health(open()); }

	/* These update the record without blocking. */
	void set_health(synod_health own) const { check(synod_service_set_health(open(), own), "health"); }
	void set_weight(unsigned weight) const { check(synod_service_set_weight(open(), weight), "weight"); }
	void set_tags(const std::vector<std::string> &tags) const
	{
		std::vector<const char *> texts;

		texts.reserve(tags.size());
		for (const std::string &tag : tags)
			texts.push_back(detail::c_text(tag));
		check(synod_service_set_tags(open(), texts.data(), texts.size()), "tags");
	}
	/* Without a value, remove the entry. */
	void set_metadata(const std::string &name, const std::optional<std::string> &value) const
	{
		check(synod_service_set_metadata(open(), detail::c_text(name), detail::c_text(value)), name);
	}

	/* Drain for DRAIN_MS, and remove the instance now.  The object is closed even if this throws;
	 * its other functions then throw SYNOD_CLOSED. */
	void deregister(unsigned drain_ms = 0)
	{
		int code = SYNOD_OK;

		made_.close_with([&](synod_service *made) {
			keep_drain_if_failing(made);
			code = synod_service_deregister(made, drain_ms);
		});
		functions_.clear();
		check(code, "deregister");
	}

private:
	using entry = detail::entry_with<callbacks>;
	static void keep_drain_if_failing(synod_service *made) noexcept
	{
		if (std::uncaught_exceptions() > 0)
			synod_service_keep_drain(made);
	}
	struct remover {
		void operator()(synod_service *made) const noexcept
		{
			keep_drain_if_failing(made);
			synod_service_close(made, 0, detail::destructor_wait_ms);
		}
	};
	struct check_function {
		std::function<synod_health()> run;
		exception_handler on_exception;
	};
	std::vector<detail::callback_owner> functions_; /* destroyed after made_ */
	detail::handle<synod_service, remover> made_;

	registration(detail::borrowed tag, synod_service *made) : made_(tag, made) {}

	synod_service *open() const
	{
		if (native() == nullptr)
			throw error(SYNOD_CLOSED, "registration");
		return native();
	}

	std::vector<synod_check> keep_checks(const std::vector<health_check> &checks,
	                                     const exception_handler &on_exception, const std::string &service)
	{
		std::vector<synod_check> converted;

		for (const health_check &from : checks) {
			synod_check &to = converted.emplace_back();

			to.kind = from.kind;
			to.target = detail::c_text(from.target);
			to.interval_ms = from.interval_ms;
			to.timeout_ms = from.timeout_ms;
			to.rise = from.rise;
			to.fall = from.fall;
			if (!from.run)
				continue;
			functions_.emplace_back().keep(check_function{from.run, on_exception}, service);
			to.run = run_check;
			to.context = functions_.back().context();
		}
		return converted;
	}

	static synod_health run_check(void *context) noexcept
	{
		synod_health verdict = SYNOD_CRITICAL;

		detail::dispatch<check_function>(context, [&](const detail::entry_with<check_function> &kept) {
			verdict = kept.callbacks.run();
		});
		return verdict;
	}

	static void status_changed(void *context, synod_service *made, enum synod_service_status now, int code) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const entry &kept) {
			std::optional<error> problem;

			if (code != SYNOD_OK)
				problem = detail::error_of(code, kept.about, kept.message);
			kept.callbacks.on_status(registration(detail::borrowed(), made), now, problem);
		});
	}

	static void check_decided(void *context, synod_service *, size_t index, synod_health verdict,
	                          const char *why) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const entry &kept) {
			kept.callbacks.on_check(index, verdict, detail::text_of(why));
		});
	}
};

} /* namespace synodpp */

#endif
