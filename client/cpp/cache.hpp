/* Tree caches and their snapshots.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_CACHE_HPP
#define SYNOD_CPP_CACHE_HPP

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "callbacks.hpp"
#include "client.hpp"

namespace synodpp {

/* A copy of struct synod_cache_node. */
struct cached_node {
	std::string path, name;
	std::optional<std::string> data;
	std::uint64_t created, modified, version, owner;
};

namespace detail {

inline std::optional<cached_node>
copy_of(const synod_cache_node *from)
{
	if (from == nullptr)
		return std::nullopt;
	cached_node to = {from->path, from->name, {}, from->created, from->modified, from->version, from->owner};

	if (from->data != nullptr)
		to.data.emplace(static_cast<const char *>(from->data), from->size);
	return to;
}

} /* namespace detail */

/* The content of a cache at one revision.  Any thread may read it, and it may outlive the cache. */
class cache_snapshot {
public:
	const synod_snapshot *native() const noexcept { return taken_.get(); }
	std::uint64_t revision() const { return synod_snapshot_revision(native()); }

	std::optional<cached_node> get(const std::string &path) const
	{
		return detail::copy_of(synod_snapshot_get(native(), detail::c_text(path)));
	}

	/* Return the children of PATH, by name. */
	std::vector<cached_node> children(const std::string &path) const
	{
		return collect([&](const synod_cache_node *at) {
			return synod_snapshot_next_child(native(), detail::c_text(path), at);
		});
	}

	/* Return all nodes, depth first. */
	std::vector<cached_node> nodes() const
	{
		return collect([&](const synod_cache_node *at) { return synod_snapshot_next(native(), at); });
	}

private:
	friend class tree_cache;
	struct deleter {
		void operator()(synod_snapshot *taken) const noexcept { synod_snapshot_free(taken); }
	};
	detail::handle<synod_snapshot, deleter> taken_;

	cache_snapshot() = default;
	cache_snapshot(detail::borrowed tag, const synod_snapshot *taken)
		: taken_(tag, const_cast<synod_snapshot *>(taken))
	{
	}

	template <typename Next> static std::vector<cached_node> collect(Next &&next)
	{
		std::vector<cached_node> all;

		for (const synod_cache_node *at = next(nullptr); at != nullptr; at = next(at))
			all.push_back(*detail::copy_of(at));
		return all;
	}
};

struct cache_change {
	synod_change_kind kind; /* SYNOD_CREATED, SYNOD_MODIFIED or SYNOD_DELETED */
	std::string path;
	std::optional<cached_node> before, after;
};

/* A copy of struct synod_cache_update, without its snapshot. */
struct cache_update {
	std::uint64_t revision;
	bool is_initial;
	std::vector<cache_change> changes;
};

/* A local copy of a subtree, always as of one revision: see synod_cache_open(). */
class tree_cache {
public:
	struct callbacks {
		/* Called after each revision that changed the subtree, with the new content. */
		std::function<void(const cache_update &, const cache_snapshot &)> on_change;
		/* Called when is_loaded, is_stale or error changes. */
		std::function<void(const struct synod_cache_status &)> on_status;
		exception_handler on_exception;
	};

	tree_cache(const client &owner, const std::string &path, const synod_cache_options &options = {})
	{
		check(synod_cache_open(owner.native(), detail::c_text(path), &options, opened_.out()), path);
	}

	tree_cache(const client &owner, const std::string &path, synod_cache_options options, callbacks given)
	{
		detail::refuse_c_callbacks(options.on_change != nullptr || options.on_status != nullptr, path);
		const entry &kept = opened_.keep(std::move(given), path);

		options.context = opened_.context();
		options.on_change = kept.callbacks.on_change ? changed : nullptr;
		options.on_status = kept.callbacks.on_status ? status_changed : nullptr;
		check(synod_cache_open(owner.native(), detail::c_text(path), &options, opened_.out()), path);
	}
	synod_cache *native() const noexcept { return opened_.get(); }

	/* Return whether the cache is loaded and includes REVISION, such as that of a write, within
	 * TIMEOUT_MS (0: no limit). */
	bool wait(std::uint64_t revision = 0, unsigned timeout_ms = 0) const
	{
		synod_call call = {};

		call.timeout_ms = timeout_ms;
		const int code = synod_cache_wait(native(), revision, &call);

		if (code != SYNOD_TIMEOUT)
			explain(code);
		return code == SYNOD_OK;
	}

	struct synod_cache_status status() const
	{
		struct synod_cache_status now = {};

		synod_cache_status(native(), &now);
		return now;
	}

	/* Take a snapshot, in constant time.  Throws SYNOD_RETRY while the cache is still loading. */
	cache_snapshot snapshot() const
	{
		cache_snapshot made;

		explain(synod_cache_snapshot(native(), made.taken_.out()));
		return made;
	}

private:
	using entry = detail::entry_with<callbacks>;
	struct closer {
		void operator()(synod_cache *opened) const noexcept { synod_cache_close(opened); }
	};
	detail::handle<synod_cache, closer> opened_;

	/* Throw unless CODE is SYNOD_OK, with the details that the status has of it. */
	void explain(int code) const
	{
		if (code == SYNOD_OK)
			return;
		const struct synod_cache_status now = status();

		throw detail::error_of(code, "cache", now.error == code ? now.message : nullptr);
	}

	static void changed(void *context, synod_cache *, const synod_cache_update *from) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const entry &kept) {
			cache_update update = {from->revision, from->is_initial, {}};

			update.changes.reserve(from->change_count);
			for (std::size_t i = 0; i < from->change_count; i++) {
				const synod_cache_change &one = from->changes[i];

				update.changes.push_back(
					{one.kind, one.path, detail::copy_of(one.before), detail::copy_of(one.after)});
			}
			kept.callbacks.on_change(update, cache_snapshot(detail::borrowed(), from->snapshot));
		});
	}

	static void status_changed(void *context, synod_cache *, const struct synod_cache_status *now) noexcept
	{
		detail::dispatch<callbacks>(context, [&](const entry &kept) { kept.callbacks.on_status(*now); });
	}
};

} /* namespace synodpp */

#endif
