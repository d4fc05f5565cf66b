/* Locks.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_LOCK_HPP
#define SYNOD_CPP_LOCK_HPP

#include <cstdint>
#include <memory>
#include <string>

#include "client.hpp"

namespace synodpp {

/* A lock, held from here to the end of the object. */
class lock {
public:
	lock(const client &owner, const std::string &path, synod_lock_options options = {})
	{
		reason why(options, options.on_acquired != nullptr);
		synod_lock *held = nullptr;
		const int code = synod_lock_acquire(owner.native(), detail::c_text(path), &options, &held);

		check(code, path + why.text());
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
		void operator()(synod_lock *held) const noexcept
		{
			synod_lock_release(held, detail::destructor_wait_ms);
		}
	};
	std::unique_ptr<synod_lock, releaser> held_;
};

} /* namespace synodpp */

#endif
