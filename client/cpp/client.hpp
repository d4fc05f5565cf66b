/* The client, its nodes, cancellation and tracing.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_CLIENT_HPP
#define SYNOD_CPP_CLIENT_HPP

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "error.hpp"

namespace synodpp {

namespace detail {
/* How long a destructor waits for the ensemble.  The library then completes the clean-up itself. */
inline constexpr unsigned destructor_wait_ms = 2000;
} /* namespace detail */

struct result_deleter {
	void operator()(synod_result *result) const noexcept { synod_result_free(result); }
};
using result = std::unique_ptr<synod_result, result_deleter>;

/* A session or lease and its client, as in struct synod_owner.  Unknown texts are empty. */
struct owner_info {
	std::uint64_t id;
	bool is_lease;
	std::uint64_t opened_ms;
	std::string user;
	std::string address;
	std::string client_name;

	explicit owner_info(const synod_owner &from)
		: id(from.id), is_lease(from.is_lease), opened_ms(from.opened_ms),
		  user(from.user != nullptr ? from.user : ""),
		  address(from.address != nullptr ? from.address : ""),
		  client_name(from.client_name != nullptr ? from.client_name : "")
	{
	}
};

/* A node as it was at REVISION; no data is not empty data. */
struct node {
	std::string path; /* in a listing: the child's name */
	std::optional<std::string> data;
	struct synod_stat stat;
	std::uint64_t revision;

	node(const synod_node &from, std::uint64_t at)
		: path(from.path != nullptr ? from.path : ""), stat(from.stat), revision(at)
	{
		if (from.data != nullptr)
			data.emplace(static_cast<const char *>(from.data), from.size);
	}
};

/* An entry of a node's ACL, as in struct synod_acl_entry. */
struct acl_entry {
	unsigned permissions;
	std::string scheme;
	std::string id;
};
using acl = std::vector<acl_entry>;

class client {
public:
	/* OPTIONS as of synod_open(); its endpoints may be given first. */
	explicit client(const std::string &endpoints = {}, synod_options options = {})
	{
		synod *handle = nullptr;

		if (!endpoints.empty())
			options.endpoints = detail::c_text(endpoints);
		check(synod_open(&options, &handle), "open");
		handle_.reset(handle);
	}
	synod *native() const noexcept { return handle_.get(); }

	/* The node, or nothing if there is none. */
	std::optional<node> get(const std::string &path, const synod_read_options &options = {}) const
	{
		result got = call(path, SYNOD_NOT_FOUND, [&](synod_result **to) {
			return synod_get(native(), detail::c_text(path), &options, to);
		});

		if (got->error == SYNOD_NOT_FOUND)
			return std::nullopt;
		return node(got->node, got->revision);
	}

	/* The session or lease that owns the node, or nothing if it has none or that is unknown. */
	std::optional<owner_info> owner_of(const std::string &path, synod_read_options options = {}) const
	{
		options.with_owner = 1;
		result got = call(path, SYNOD_OK, [&](synod_result **to) {
			return synod_stat(native(), detail::c_text(path), &options, to);
		});

		if (got->node.owner == nullptr)
			return std::nullopt;
		return owner_info(*got->node.owner);
	}

	/* The children, with their data unless OPTIONS say otherwise. */
	std::vector<node> list(const std::string &path, synod_read_options options = everything()) const
	{
		std::vector<node> children;
		result got = call(path, SYNOD_OK, [&](synod_result **to) {
			return synod_list(native(), detail::c_text(path), &options, to);
		});

		children.reserve(got->child_count);
		for (std::size_t i = 0; i < got->child_count; i++)
			children.emplace_back(got->children[i], got->revision);
		return children;
	}

	/* Create the node or replace its data; the revision of the write. */
	std::uint64_t put(const std::string &path, std::string_view data,
	                  const synod_write_options &options = {}) const
	{
		return call(path, SYNOD_OK, [&](synod_result **to) {
			       return synod_put(native(), detail::c_text(path), data.data(), data.size(), &options, to);
		       })->revision;
	}

	/* Create a node; the path really created, which a sequential one learns from it. */
	std::string create(const std::string &path, std::string_view data,
	                   const synod_write_options &options = {}) const
	{
		return call(path, SYNOD_OK, [&](synod_result **to) {
			       return synod_create(native(), detail::c_text(path), data.data(), data.size(), &options, to);
		       })->node.path;
	}

	/* Create a node with an ACL. */
	std::string create_with_acl(const std::string &path, std::string_view data, const acl &list,
	                            synod_write_options options = {}) const
	{
		const std::vector<synod_acl_entry> entries = entries_of(list);
		const synod_acl given = {entries.data(), entries.size()};

		options.acl = &given;
		return create(path, data, options);
	}

	acl get_acl(const std::string &path, const synod_read_options &options = {}) const
	{
		acl list;
		result got = call(path, SYNOD_OK, [&](synod_result **to) {
			return synod_get_acl(native(), detail::c_text(path), &options, to);
		});

		for (std::size_t i = 0; i < got->acl->count; i++) {
			const synod_acl_entry &entry = got->acl->entries[i];

			list.push_back({entry.permissions, entry.scheme, entry.id});
		}
		return list;
	}

	/* Replace the node's ACL, and return its new access_version. */
	std::uint64_t set_acl(const std::string &path, const acl &list,
	                      const synod_write_options &options = {}) const
	{
		const std::vector<synod_acl_entry> entries = entries_of(list);
		const synod_acl given = {entries.data(), entries.size()};

		return call(path, SYNOD_OK, [&](synod_result **to) {
			       return synod_set_acl(native(), detail::c_text(path), &given, &options, to);
		       })->node.stat.access_version;
	}

	/* Prove a digest identity for node ACLs in all later calls. */
	void add_digest(const std::string &user, const std::string &password) const
	{
		check(synod_add_digest(native(), detail::c_text(user), detail::c_text(password)), "digest");
	}

	/* Return the number of the node's descendants. */
	std::uint64_t count(const std::string &path, const synod_read_options &options = {}) const
	{
		return call(path, SYNOD_OK, [&](synod_result **to) {
			       return synod_count(native(), detail::c_text(path), &options, to);
		       })->descendants;
	}

	/* Return the key with which another client can take the session over: see options.resume. */
	synod_session_key session_key() const
	{
		synod_session_key key = {};

		check(synod_session_export(native(), &key), "session");
		return key;
	}

	/* Delete a node; false if there was none. */
	bool remove(const std::string &path, const synod_write_options &options = {}) const
	{
		return call(path, SYNOD_NOT_FOUND, [&](synod_result **to) {
			       return synod_delete(native(), detail::c_text(path), &options, to);
		       })->error == SYNOD_OK;
	}

	static synod_read_options everything()
	{
		synod_read_options options = {};

		options.with_data = options.with_stat = true;
		return options;
	}

private:
	struct closer {
		void operator()(synod *handle) const noexcept { synod_close(handle); }
	};
	std::unique_ptr<synod, closer> handle_;

	static std::vector<synod_acl_entry> entries_of(const acl &list)
	{
		std::vector<synod_acl_entry> entries;

		for (const acl_entry &entry : list)
			entries.push_back({entry.permissions, detail::c_text(entry.scheme), detail::c_text(entry.id)});
		return entries;
	}

	/* The result of CALL if it is SYNOD_OK or EXPECTED. */
	template <typename Call>
	static result call(const std::string &path, int expected, Call &&call)
	{
		synod_result *raw = nullptr;
		int code = call(&raw);
		result got(raw);

		if (code != SYNOD_OK && (code != expected || !got))
			throw error(code, got && got->message != nullptr ? path + ": " + got->message : path);
		return got;
	}
};

/* Ends what other threads call, from whichever thread. */
class cancel {
public:
	cancel()
	{
		struct synod_cancel *made = nullptr;

		check(synod_cancel_new(&made), "cancel");
		made_.reset(made);
	}
	struct synod_cancel *native() const noexcept { return made_.get(); }
	void call() const noexcept { synod_cancel(native()); }
	bool was_called() const noexcept { return synod_is_cancelled(native()); }

	/* Until the end of the block, all that this thread calls carries the cancel. */
	class scope {
	public:
		explicit scope(const cancel &used) noexcept : before_(synod_cancel_use(used.native())) {}
		~scope() { synod_cancel_use(before_); }
		scope(const scope &) = delete;
		scope &operator=(const scope &) = delete;

	private:
		struct synod_cancel *before_;
	};

private:
	struct deleter {
		void operator()(struct synod_cancel *made) const noexcept { synod_cancel_free(made); }
	};
	std::unique_ptr<struct synod_cancel, deleter> made_;
};

/* Until the end of the block, all that this thread calls carries the traceparent. */
class trace {
public:
	explicit trace(const std::string &traceparent) noexcept { synod_trace_use(traceparent.c_str()); }
	~trace() { synod_trace_use(nullptr); }
	trace(const trace &) = delete;
	trace &operator=(const trace &) = delete;
};

} /* namespace synodpp */

#endif
