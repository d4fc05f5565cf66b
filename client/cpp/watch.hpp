/* Watches.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_WATCH_HPP
#define SYNOD_CPP_WATCH_HPP

#include <climits>
#include <memory>
#include <string>

#include "client.hpp"

namespace synodpp {

/* Every change of a node or subtree, in order. */
class watch {
public:
	watch(const client &owner, const std::string &path, synod_watch_options options = {})
	{
		reason why(options, false);
		synod_watch *opened = nullptr;
		const int code = synod_watch_open(owner.native(), detail::c_text(path), &options, &opened);

		check(code, path + why.text());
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

} /* namespace synodpp */

#endif
