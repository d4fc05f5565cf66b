/*
 * Synod for C++17: the C interface with owners, strings and exceptions.
 *
 * Everything here is a thin cover over <synod/synod.h> and <synod/discovery.h>, which document
 * what each call promises.  An object ends what it stands for when it is destroyed.  Calls block; an
 * outcome that is no answer is thrown as synodpp::error.  What is not covered (callbacks,
 * transactions, own loops) is one native() away, and the options structures are those of C.
 *
 *     synodpp::client client;                          // $SYNOD_ENDPOINTS, or this machine
 *     client.put("/colour", "blue");
 *     if (auto node = client.get("/colour"))
 *             std::cout << node->data.value_or("") << '\n';
 *     synodpp::lock lock(client, "/locks/report");     // waits for its turn
 *     client.put("/report", "done", lock.fenced());
 *
 * A client outlives what was made with it.  Objects can be moved, not copied; each may be used by one
 * thread at a time, the client by many.
 */
#ifndef SYNOD_HPP
#define SYNOD_HPP

#include <climits>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "discovery.h"
#include "synod.h"

namespace synodpp {

/* A call's outcome that is not SYNOD_OK: code() is enum synod_error, hint() the next step. */
class error : public std::runtime_error {
public:
	error(int code, const std::string &about)
		: std::runtime_error(about + ": " + synod_error_text(code)), code_(code)
	{
	}
	int code() const noexcept { return code_; }
	const char *name() const noexcept { return synod_error_name(code_); }
	const char *hint() const noexcept { return synod_error_hint(code_); }

private:
	int code_;
};

/* Throw unless CODE is SYNOD_OK; ABOUT begins the message. */
inline void
check(int code, std::string_view about)
{
	if (code != SYNOD_OK)
		throw error(code, std::string(about));
}

struct result_deleter {
	void operator()(synod_result *result) const noexcept { synod_result_free(result); }
};
using result = std::unique_ptr<synod_result, result_deleter>;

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
			options.endpoints = endpoints.c_str();
		check(synod_open(&options, &handle), "open");
		handle_.reset(handle);
	}
	synod *native() const noexcept { return handle_.get(); }

	/* The node, or nothing if there is none. */
	std::optional<node> get(const std::string &path, const synod_read_options &options = {}) const
	{
		result got = call(path, SYNOD_NOT_FOUND, [&](synod_result **to) {
			return synod_get(native(), path.c_str(), &options, to);
		});

		if (got->error == SYNOD_NOT_FOUND)
			return std::nullopt;
		return node(got->node, got->revision);
	}

	/* The children, with their data unless OPTIONS say otherwise. */
	std::vector<node> list(const std::string &path, synod_read_options options = everything()) const
	{
		std::vector<node> children;
		result got = call(path, SYNOD_OK, [&](synod_result **to) {
			return synod_list(native(), path.c_str(), &options, to);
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
			       return synod_put(native(), path.c_str(), data.data(), data.size(), &options, to);
		       })->revision;
	}

	/* Create a node; the path really created, which a sequential one learns from it. */
	std::string create(const std::string &path, std::string_view data,
	                   const synod_write_options &options = {}) const
	{
		return call(path, SYNOD_OK, [&](synod_result **to) {
			       return synod_create(native(), path.c_str(), data.data(), data.size(), &options, to);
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
			return synod_get_acl(native(), path.c_str(), &options, to);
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
			       return synod_set_acl(native(), path.c_str(), &given, &options, to);
		       })->node.stat.access_version;
	}

	/* Prove a digest identity for node ACLs in all later calls. */
	void add_digest(const std::string &user, const std::string &password) const
	{
		check(synod_add_digest(native(), user.c_str(), password.c_str()), "digest");
	}

	/* Return the number of the node's descendants. */
	std::uint64_t count(const std::string &path, const synod_read_options &options = {}) const
	{
		return call(path, SYNOD_OK, [&](synod_result **to) {
			       return synod_count(native(), path.c_str(), &options, to);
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
			       return synod_delete(native(), path.c_str(), &options, to);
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
			entries.push_back({entry.permissions, entry.scheme.c_str(), entry.id.c_str()});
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

/* What the ensemble says when it refuses OPTIONS, unless their owner asks for that himself, or the
 * answer comes LATER than the end of this. */
class reason {
public:
	template <typename Options> reason(Options &options, bool later) noexcept
	{
		if (options.message != nullptr || later)
			return;
		options.message = message_;
		options.message_size = sizeof message_;
	}
	reason(const reason &) = delete;
	reason &operator=(const reason &) = delete;
	std::string text() const { return message_[0] != '\0' ? std::string(": ") + message_ : ""; }

private:
	char message_[512] = "";
};

/* A lock, held from here to the end of the object. */
class lock {
public:
	lock(const client &owner, const std::string &path, synod_lock_options options = {})
	{
		reason why(options, options.on_acquired != nullptr);
		synod_lock *held = nullptr;

		check(synod_lock_acquire(owner.native(), path.c_str(), &options, &held), path + why.text());
		held_.reset(held);
	}
	synod_lock *native() const noexcept { return held_.get(); }
	std::uint64_t token() const { return synod_lock_token(native()); }
	unsigned remaining_ms() const { return synod_lock_remaining_ms(native()); }

	/* OPTIONS for a write that is refused once the lock is no longer held. */
	synod_write_options fenced(synod_write_options options = {}) const
	{
		options.guard = synod_lock_guard(native());
		return options;
	}

private:
	struct releaser {
		void operator()(synod_lock *held) const noexcept { synod_lock_release(held, 0); }
	};
	std::unique_ptr<synod_lock, releaser> held_;
};

/* Leadership, from being elected to the end of the object. */
class leadership {
public:
	leadership(const client &owner, const std::string &path, std::string_view value,
	           synod_election_options options = {})
	{
		reason why(options, options.on_elected != nullptr);
		synod_election *won = nullptr;

		check(synod_election_campaign(owner.native(), path.c_str(), value.data(), value.size(), &options,
		                              &won),
		      path + why.text());
		won_.reset(won);
	}
	synod_election *native() const noexcept { return won_.get(); }
	std::uint64_t token() const { return synod_election_token(native()); }
	unsigned remaining_ms() const { return synod_election_remaining_ms(native()); }

	synod_write_options fenced(synod_write_options options = {}) const
	{
		options.guard = synod_election_guard(native());
		return options;
	}

private:
	struct resigner {
		void operator()(synod_election *won) const noexcept { synod_election_resign(won, 0); }
	};
	std::unique_ptr<synod_election, resigner> won_;
};

/* Every change of a node or subtree, in order. */
class watch {
public:
	watch(const client &owner, const std::string &path, synod_watch_options options = {})
	{
		reason why(options, false);
		synod_watch *opened = nullptr;

		check(synod_watch_open(owner.native(), path.c_str(), &options, &opened), path + why.text());
		opened_.reset(opened);
	}
	synod_watch *native() const noexcept { return opened_.get(); }

	/* The next event, valid until the next call; NULL when TIMEOUT_MS have passed. */
	const synod_event *next(unsigned timeout_ms = UINT_MAX) const
	{
		const synod_event *event = nullptr;
		int code = synod_watch_next(native(), timeout_ms, &event);

		if (code == SYNOD_TIMEOUT)
			return nullptr;
		check(code, "watch");
		return event;
	}

private:
	struct closer {
		void operator()(synod_watch *opened) const noexcept { synod_watch_close(opened); }
	};
	std::unique_ptr<synod_watch, closer> opened_;
};

/* An instance of a service, registered as long as the object lives. */
class registration {
public:
	registration(const client &owner, const std::string &service, synod_service_options options)
	{
		reason why(options, options.on_status != nullptr);
		synod_service *made = nullptr;
		int code = synod_service_register(owner.native(), service.c_str(), &options, &made);

		check(code, service + why.text());
		made_.reset(made);
	}
	synod_service *native() const noexcept { return made_.get(); }
	std::string id() const { return synod_service_id(native()); }

private:
	struct remover {
		void operator()(synod_service *made) const noexcept { synod_service_deregister(made, 0); }
	};
	std::unique_ptr<synod_service, remover> made_;
};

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
		registration.instance.id = id_.c_str();
		update([&](const synod_update_options *options) {
			return synod_instance_register(owner_, service_.c_str(), &registration, options);
		});
	}

	/* An empty CHECK selects the only TTL or external check. */
	void report(synod_health status, const std::string &output = {}, const std::string &check = {}) const
	{
		update([&](const synod_update_options *options) {
			return synod_instance_report(owner_, service_.c_str(), id_.c_str(),
			                             check.empty() ? nullptr : check.c_str(), status,
			                             output.c_str(), options);
		});
	}

	void drain(const std::string &why = {}) const
	{
		update([&](const synod_update_options *options) {
			return synod_instance_drain(owner_, service_.c_str(), id_.c_str(),
			                            why.empty() ? nullptr : why.c_str(), options);
		});
	}

	void undrain() const
	{
		update([&](const synod_update_options *options) {
			return synod_instance_undrain(owner_, service_.c_str(), id_.c_str(), options);
		});
	}

	void remove() const
	{
		update([&](const synod_update_options *options) {
			return synod_instance_deregister(owner_, service_.c_str(), id_.c_str(), options);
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
	void abandoned() noexcept { outcome_ = SYNOD_ABANDONED; }

private:
	synod_pick picked_;
	synod_outcome outcome_ = SYNOD_FAILED;
	bool is_done_ = false;
};

/* A local copy of a service's instances. */
class resolver {
public:
	resolver(const client &owner, const std::string &service, const synod_resolver_options &options = {})
	{
		synod_resolver *opened = nullptr;

		check(synod_resolver_open(owner.native(), service.c_str(), &options, &opened), service);
		opened_.reset(opened);
	}
	synod_resolver *native() const noexcept { return opened_.get(); }

	/* Whether COUNT instances can be picked within TIMEOUT_MS. */
	bool wait(std::size_t count, unsigned timeout_ms) const
	{
		int code = synod_resolver_wait(native(), count, timeout_ms);

		if (code != SYNOD_TIMEOUT)
			check(code, "resolver");
		return code == SYNOD_OK;
	}

	/* An instance for one call, or nothing when none can take it now. */
	std::optional<pick> choose(const synod_pick_options &options = {}) const
	{
		synod_pick picked = {};
		int code = synod_resolver_pick(native(), &options, &picked);

		if (code == SYNOD_NOT_FOUND || code == SYNOD_BUSY)
			return std::nullopt;
		check(code, "resolver");
		return std::optional<pick>(std::in_place, picked);
	}

private:
	struct closer {
		void operator()(synod_resolver *opened) const noexcept { synod_resolver_close(opened); }
	};
	std::unique_ptr<synod_resolver, closer> opened_;
};

} /* namespace synodpp */

#endif
