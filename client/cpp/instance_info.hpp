/* Instances and filters as values that own their strings.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_INSTANCE_INFO_HPP
#define SYNOD_CPP_INSTANCE_INFO_HPP

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "../discovery.h"
#include "error.hpp"

namespace synodpp {

/* A copy of struct synod_check_result. */
struct check_result {
	std::string id, name, notes, output;
	synod_check_kind kind;
	synod_health status;
	synod_check_source source;
	bool is_protected;
	std::uint64_t since_ms, ttl_ms, deregister_after_ms, lease;
};

/* An instance to register, or a copy of one: see struct synod_instance. */
struct instance_info {
	std::string id; /* when registering, empty means "ADDRESS-PORT" */
	std::string address;
	unsigned port = 0;
	synod_health health = SYNOD_PASSING;
	unsigned weight = 100;
	std::string zone, version;
	std::vector<std::string> tags;
	std::map<std::string, std::string> metadata;
	/* Set by the ensemble; ignored when registering. */
	bool is_suspect = false;
	std::uint64_t owner = 0, created = 0, modified = 0;
	std::vector<check_result> checks;
	std::optional<std::string> maintenance;

	instance_info() = default;
	instance_info(std::string host, unsigned port_number) : address(std::move(host)), port(port_number) {}

	explicit instance_info(const synod_instance &from)
		: id(detail::text_of(from.id)), address(detail::text_of(from.address)), port(from.port),
		  health(from.health), weight(from.weight), zone(detail::text_of(from.zone)),
		  version(detail::text_of(from.version)), tags(from.tags, from.tags + from.tag_count),
		  is_suspect(from.is_suspect), owner(from.owner), created(from.created), modified(from.modified)
	{
		for (std::size_t i = 0; i < from.metadata_count; i++)
			metadata.emplace(from.metadata[i].name, from.metadata[i].value);
		for (std::size_t i = 0; i < from.check_count; i++) {
			const synod_check_result &one = from.checks[i];

			checks.push_back({one.id, one.name, one.notes, one.output, one.kind, one.status, one.source,
			                  one.is_protected, one.since_ms, one.ttl_ms, one.deregister_after_ms,
			                  one.lease});
		}
		if (from.maintenance != nullptr)
			maintenance = from.maintenance;
	}
};

/* Selects the instances that match every field that is set. */
struct instance_filter {
	std::vector<synod_health> health; /* any of these; empty: passing and warning */
	std::vector<std::string> tags;    /* all must be present */
	std::map<std::string, std::optional<std::string>> metadata; /* a name without a value matches any */
	std::optional<std::string> zone, version;
};

namespace detail {

/* Converts a value to its C structure, which is valid while the value and this object are unchanged. */
class converter {
public:
	synod_instance convert(const instance_info &from)
	{
		synod_instance to = {};

		to.id = from.id.empty() ? nullptr : c_text(from.id);
		to.address = c_text(from.address);
		to.port = from.port;
		to.health = from.health;
		to.weight = from.weight;
		convert_labels(from, to);
		return to;
	}

	synod_filter convert(const instance_filter &from)
	{
		synod_filter to = {};

		for (const synod_health health : from.health)
			to.health |= 1U << health;
		convert_labels(from, to);
		return to;
	}

private:
	std::vector<const char *> tags_;
	std::vector<synod_pair> metadata_;

	template <typename From, typename To> void convert_labels(const From &from, To &to)
	{
		for (const std::string &tag : from.tags)
			tags_.push_back(c_text(tag));
		for (const auto &pair : from.metadata)
			metadata_.push_back({c_text(pair.first), c_text(pair.second)});
		to.tags = tags_.data();
		to.tag_count = tags_.size();
		to.metadata = metadata_.data();
		to.metadata_count = metadata_.size();
		to.zone = c_text(from.zone);
		to.version = c_text(from.version);
	}
};

} /* namespace detail */

} /* namespace synodpp */

#endif
