/* Queues.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_QUEUE_HPP
#define SYNOD_CPP_QUEUE_HPP

#include <climits>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client.hpp"

namespace synodpp {

/* A claimed item.  It returns to its queue at the end of the object, unless it was acknowledged. */
class claimed_item {
public:
	claimed_item(claimed_item &&other) noexcept
		: owner_(std::exchange(other.owner_, nullptr)), item_(std::move(other.item_))
	{
	}
	claimed_item &operator=(claimed_item other) noexcept
	{
		std::swap(owner_, other.owner_);
		item_.swap(other.item_);
		return *this;
	}
	~claimed_item()
	{
		if (owner_ != nullptr)
			synod_queue_release(owner_, item_->node.path, item_->token, detail::destructor_wait_ms);
	}

	/* The same for every delivery of the item. */
	std::string path() const { return item_->node.path; }
	std::string_view data() const { return {static_cast<const char *>(item_->node.data), item_->node.size}; }
	std::uint64_t token() const { return item_->token; }
	/* How often the item has been claimed, including this time. */
	std::uint64_t deliveries() const { return item_->deliveries; }

	/* Delete the item; call it once.  Return true if that is confirmed, and false if the item may be
	 * delivered again (SYNOD_FENCED or SYNOD_UNKNOWN). */
	bool ack(unsigned timeout_ms = 0)
	{
		const int code = synod_queue_ack(owner_, item_->node.path, item_->token, timeout_ms);

		if (code != SYNOD_FENCED && code != SYNOD_UNKNOWN)
			check(code, item_->node.path);
		owner_ = nullptr;
		return code == SYNOD_OK;
	}

	/* Like ack(), but execute WRITES in the same transaction, so that they take effect exactly once.  Unless
	 * it returns true, the end of the object still releases the item. */
	bool ack_with(std::vector<synod_operation> writes, unsigned timeout_ms = 0)
	{
		synod_transaction transaction = {};
		synod_write_options options = {};
		synod_result *raw = nullptr;
		synod_operation &last = writes.emplace_back();

		last.op = SYNOD_OP_ACK;
		last.path = item_->node.path;
		last.token = item_->token;
		transaction.then_operations = writes.data();
		transaction.then_count = writes.size();
		options.call.timeout_ms = timeout_ms;

		const int code = synod_txn(owner_, &transaction, &options, &raw);
		const result outcome(raw);

		if (code == SYNOD_OK)
			owner_ = nullptr;
		else if (code != SYNOD_FENCED && code != SYNOD_UNKNOWN)
			throw detail::error_of(code, path(), outcome ? outcome->message : nullptr);
		return code == SYNOD_OK;
	}

	/* OPTIONS for a write that is refused once the claim has ended.  They are valid while this object is. */
	synod_write_options fenced(synod_write_options options = {}) const
	{
		options.guard = {item_->node.path, item_->token};
		return options;
	}

private:
	friend class work_queue;
	synod *owner_;
	result item_;

	claimed_item(synod *owner, result item) : owner_(owner), item_(std::move(item)) {}
};

/* A queue that delivers each item at least once: see synod_queue_claim(). */
class work_queue {
public:
	work_queue(const client &owner, const std::string &path) : owner_(owner.native()), path_(detail::c_text(path)) {}

	void put(std::string_view data) const
	{
		check(synod_queue_put(owner_, path_.c_str(), data.data(), data.size()), path_);
	}

	/* Claim the first item, or return nothing after WAIT_MS; 0 tries once. */
	std::optional<claimed_item> claim(unsigned wait_ms = UINT_MAX) const
	{
		synod_result *raw = nullptr;
		const int code = synod_queue_claim(owner_, path_.c_str(), wait_ms, &raw);
		result item(raw);

		if (code == (wait_ms == 0 ? SYNOD_NOT_FOUND : SYNOD_TIMEOUT))
			return std::nullopt;
		if (code != SYNOD_OK)
			throw detail::error_of(code, path_, item ? item->message : nullptr);
		return claimed_item(owner_, std::move(item));
	}

private:
	synod *owner_;
	std::string path_;
};

} /* namespace synodpp */

#endif
