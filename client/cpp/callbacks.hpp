/* The lifetime of callbacks, and their exceptions.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_CALLBACKS_HPP
#define SYNOD_CPP_CALLBACKS_HPP

#include <condition_variable>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <new>
#include <pthread.h>
#include <unistd.h>
#include <unordered_map>
#include <utility>

#include "error.hpp"

namespace synodpp {

/* Receives what a callback has thrown, on that callback's thread.  If it is empty or throws, a line
 * goes to stderr. */
using exception_handler = std::function<void(std::exception_ptr)>;

namespace detail {

class callback_table;

/* The callbacks of one object.  The table's mutex protects the fields that change. */
struct callback_entry {
	virtual ~callback_entry() = default;

	callback_table *table = nullptr;
	std::uintptr_t id = 0;
	pid_t process = getpid();
	unsigned running = 0;
	bool is_abandoned = false; /* the last running callback deletes the entry */
	std::condition_variable idle;
	exception_handler on_exception;
};

/*
 * The C library gets the id of an entry as its context, never a pointer.  A callback that it makes
 * late, as it may after an object was closed inside a callback, finds no entry and does nothing.
 */
class callback_table {
public:
	/* It is never destroyed: the library's threads may outlive static objects. */
	static callback_table &instance()
	{
		static callback_table *const table = make();

		return *table;
	}

	void add(callback_entry &entry)
	{
		const std::lock_guard<std::mutex> held(mutex_);

		do
			entry.id = ++last_id_;
		while (!entries_.emplace(entry.id, &entry).second);
		entry.table = this;
	}

	/* Return the entry of CONTEXT, which stays valid until leave(); or NULL. */
	callback_entry *enter(void *context) noexcept
	{
		const std::lock_guard<std::mutex> held(mutex_);
		const auto found = entries_.find(reinterpret_cast<std::uintptr_t>(context));

		if (found == entries_.end())
			return nullptr;
		found->second->running++;
		depth()++;
		return found->second;
	}

	void leave(callback_entry *entry) noexcept
	{
		std::unique_lock<std::mutex> held(mutex_);
		const bool is_last = --entry->running == 0 && entry->is_abandoned;

		entry->idle.notify_all();
		held.unlock();
		if (is_last)
			delete entry;
		depth()--;
	}

	/* Delete ENTRY once none of its callbacks runs.  A callback must not wait for that, and in a
	 * forked child the threads that ran them do not exist. */
	void remove(callback_entry *entry) noexcept
	{
		const bool may_wait = depth() == 0 && !synod_in_callback() && entry->process == getpid();
		std::unique_lock<std::mutex> held(mutex_);

		entries_.erase(entry->id);
		while (may_wait && entry->running > 0)
			entry->idle.wait(held);
		entry->is_abandoned = entry->running > 0;
		if (entry->is_abandoned)
			return;
		held.unlock();
		delete entry;
	}

private:
	std::mutex mutex_;
	std::unordered_map<std::uintptr_t, callback_entry *> entries_;
	std::uintptr_t last_id_ = 0;

	/* Counts check functions too, for which synod_in_callback() is false. */
	static unsigned &depth() noexcept
	{
		static thread_local unsigned count = 0;

		return count;
	}

	static callback_table *make()
	{
		static callback_table *table;
		const auto unlock = [] { table->mutex_.unlock(); };

		if (table == nullptr)
			table = new callback_table;
		if (pthread_atfork([] { table->mutex_.lock(); }, unlock, unlock) != 0)
			throw std::bad_alloc();
		return table;
	}
};

inline void
print_current_exception() noexcept
{
	try {
		throw;
	} catch (const std::exception &thrown) {
		std::fprintf(stderr, "synod: unhandled exception in a callback: %s\n", thrown.what());
	} catch (...) {
		std::fputs("synod: unhandled exception in a callback\n", stderr);
	}
}

inline void
report_current_exception(const exception_handler &handler) noexcept
{
	try {
		if (!handler)
			throw;
		handler(std::current_exception());
	} catch (...) {
		print_current_exception();
	}
}

template <typename Callbacks> struct entry_with : callback_entry {
	entry_with(Callbacks given, std::string subject) : callbacks(std::move(given)), about(std::move(subject))
	{
		on_exception = callbacks.on_exception;
	}

	const Callbacks callbacks;
	const std::string about; /* begins the text of errors */
	char message[512] = "";  /* for the `message` option of a call that does not block */
};

/* Run CALL with the entry of CONTEXT, unless its object is gone. */
template <typename Callbacks, typename Call>
void
dispatch(void *context, Call &&call) noexcept
{
	callback_table &table = callback_table::instance();
	callback_entry *entry = table.enter(context);

	if (entry == nullptr)
		return;
	try {
		call(static_cast<const entry_with<Callbacks> &>(*entry));
	} catch (...) {
		report_current_exception(entry->on_exception);
	}
	table.leave(entry);
}

/* Give FAILURE to CALLBACK.  Without one, report it like an exception, so that it is not lost. */
inline void
deliver(const std::function<void(const error &)> &callback, const error &failure)
{
	if (!callback)
		throw failure;
	callback(failure);
}

/* Throw if options have C callbacks: they would get the context of the C++ ones. */
inline void
refuse_c_callbacks(bool has_any, const std::string &about)
{
	if (has_any)
		throw error_of(SYNOD_BAD_ARGUMENT, about, "C callbacks cannot be combined with C++ callbacks");
}

/* Owns an entry of the table, if there is one. */
class callback_owner {
public:
	template <typename Callbacks> entry_with<Callbacks> &keep(Callbacks callbacks, const std::string &about)
	{
		auto entry = std::make_unique<entry_with<Callbacks>>(std::move(callbacks), about);

		callback_table::instance().add(*entry);
		entry_.reset(entry.get());
		return *entry.release();
	}
	void *context() const noexcept { return reinterpret_cast<void *>(entry_->id); }

private:
	struct remover {
		void operator()(callback_entry *entry) const noexcept { entry->table->remove(entry); }
	};
	std::unique_ptr<callback_entry, remover> entry_;
};

/* Selects the constructors of the temporary objects that callbacks receive. */
struct borrowed {
	explicit borrowed() = default;
};

/* Owns an object of the C library, which Close()(object) frees, and its callbacks. */
template <typename Object, typename Close> class handle {
public:
	handle() = default;
	handle(borrowed, Object *object) noexcept : object_(object), is_borrowed_(true) {}
	handle(handle &&other) noexcept { swap(other); }
	handle &operator=(handle &&other) noexcept
	{
		handle(std::move(other)).swap(*this);
		return *this;
	}
	~handle() { close_with(Close()); }

	Object *get() const noexcept { return object_; }
	/* For the C function that creates the object. */
	Object **out() noexcept { return &object_; }

	/* Keep CALLBACKS until the object is closed.  Their context is context(). */
	template <typename Callbacks> entry_with<Callbacks> &keep(Callbacks callbacks, const std::string &about)
	{
		return callbacks_.keep(std::move(callbacks), about);
	}
	void *context() const noexcept { return callbacks_.context(); }

	/* Free the object now with CLOSE.  Callbacks that run meanwhile still see it. */
	template <typename Call> void close_with(Call &&close) noexcept
	{
		if (object_ != nullptr && !is_borrowed_)
			close(object_);
		callbacks_ = callback_owner();
		object_ = nullptr;
	}

private:
	Object *object_ = nullptr;
	callback_owner callbacks_;
	bool is_borrowed_ = false;

	void swap(handle &other) noexcept
	{
		std::swap(object_, other.object_);
		std::swap(callbacks_, other.callbacks_);
		std::swap(is_borrowed_, other.is_borrowed_);
	}
};

} /* namespace detail */

} /* namespace synodpp */

#endif
