/* Persistent instances, and the administration of services.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_SERVICES_HPP
#define SYNOD_CPP_SERVICES_HPP

#include <array>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client.hpp"
#include "instance_info.hpp"

namespace synodpp {

/* Refers to an instance whose checks the ensemble runs.  The instance outlives this object and the
 * program; the client must outlive this object. */
class instance {
public:
	instance(const client &owner, std::string service, std::string id)
		: owner_(owner.native()), service_(std::move(service)), id_(std::move(id))
	{
	}
	const std::string &id() const noexcept { return id_; }

	/* Register it, or register it again.  The id in REGISTRATION is ignored. */
	void add(synod_registration registration) const
	{
		registration.instance.id = detail::c_text(id_);
		update([&](const synod_update_options *options) {
			return synod_instance_register(owner_, detail::c_text(service_), &registration, options);
		});
	}

	/* The same, with INFO in place of the instance in REGISTRATION. */
	void add_from(const instance_info &info, synod_registration registration = {}) const
	{
		detail::converter converter;

		registration.instance = converter.convert(info);
		add(registration);
	}

	/* An empty CHECK selects the only TTL or external check. */
	void report(synod_health status, const std::string &output = {}, const std::string &check = {}) const
	{
		update([&](const synod_update_options *options) {
			return synod_instance_report(owner_, detail::c_text(service_), detail::c_text(id_),
			                             check.empty() ? nullptr : detail::c_text(check), status,
			                             output.c_str(), options);
		});
	}

	void drain(const std::string &why = {}) const
	{
		update([&](const synod_update_options *options) {
			return synod_instance_drain(owner_, detail::c_text(service_), detail::c_text(id_),
			                            why.empty() ? nullptr : detail::c_text(why), options);
		});
	}

	void undrain() const
	{
		update([&](const synod_update_options *options) {
			return synod_instance_undrain(owner_, detail::c_text(service_), detail::c_text(id_), options);
		});
	}

	void remove() const
	{
		update([&](const synod_update_options *options) {
			return synod_instance_deregister(owner_, detail::c_text(service_), detail::c_text(id_), options);
		});
	}

private:
	synod *owner_;
	std::string service_, id_;

	template <typename Call> void update(Call &&call) const
	{
		synod_update_options options = {};
		reason why(options, false);
		int code = call(&options);

		check(code, service_ + "/" + id_ + why.text());
	}
};

/* A copy of struct synod_service_summary. */
struct service_summary {
	std::string name;
	std::size_t instances;
	std::array<std::size_t, 5> health; /* by enum synod_health, without suspects and malformed records */
	std::size_t suspects, malformed;
	bool brake_holds;
	unsigned brake_percent;
};

/* Return all services, by name. */
inline std::vector<service_summary>
list_services(const client &owner, unsigned timeout_ms = 0)
{
	struct synod_services *raw = nullptr;
	const int code = synod_services(owner.native(), timeout_ms, &raw);
	const std::unique_ptr<struct synod_services, void (*)(struct synod_services *)> got(raw, synod_services_free);
	std::vector<service_summary> services;

	check(code, "services");
	for (std::size_t i = 0; i < got->count; i++) {
		const synod_service_summary &from = got->services[i];
		const std::size_t *health = from.health;

		services.push_back({from.name, from.instances,
		                    {{health[0], health[1], health[2], health[3], health[4]}}, from.suspects,
		                    from.malformed, from.brake_holds, from.brake_percent});
	}
	return services;
}

/* Set any instance to draining; its program is notified. */
inline void
drain_instance(const client &owner, const std::string &service, const std::string &id)
{
	check(synod_services_drain(owner.native(), detail::c_text(service), detail::c_text(id)), service + "/" + id);
}

/* Delete any instance; its program is notified.  Returns false if there was none. */
inline bool
remove_instance(const client &owner, const std::string &service, const std::string &id)
{
	const int code = synod_services_remove(owner.native(), detail::c_text(service), detail::c_text(id));

	if (code != SYNOD_NOT_FOUND)
		check(code, service + "/" + id);
	return code == SYNOD_OK;
}

/* Set a service's mass-expiry threshold to PERCENT (1 to 100; 100 disables it; 0: the default). */
inline void
set_service_brake(const client &owner, const std::string &service, unsigned percent)
{
	check(synod_services_brake(owner.native(), detail::c_text(service), percent), service);
}

} /* namespace synodpp */

#endif
