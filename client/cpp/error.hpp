/* Errors as exceptions.  Include <synod/synod.hpp>. */
#ifndef SYNOD_CPP_ERROR_HPP
#define SYNOD_CPP_ERROR_HPP

#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include "../synod.h"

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

/* Receives the message of a call with OPTIONS, unless they already have a buffer or the call ends LATER
 * than this object.  Read text() in a statement after the call: arguments are evaluated in any order. */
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


namespace detail {

inline std::string
text_of(const char *text)
{
	return text != nullptr ? text : "";
}

/* Return the error CODE about ABOUT, with the library's MESSAGE unless that is NULL or empty. */
inline error
error_of(int code, const std::string &about, const char *message)
{
	return error(code, message != nullptr && message[0] != '\0' ? about + ": " + message : about);
}

/* Return TEXT for C, which would silently end it at a zero byte. */
inline const char *
c_text(const std::string &text)
{
	if (text.find('\0') != std::string::npos)
		throw error_of(SYNOD_BAD_ARGUMENT, text.c_str(), "the text continues after a zero byte");
	return text.c_str();
}

inline const char *
c_text(const std::optional<std::string> &text)
{
	return text ? c_text(*text) : nullptr;
}

/* Return what READ, a function such as synod_resolver_problem(), reports of OBJECT. */
template <typename Object>
std::optional<error>
problem_of(int (*read)(Object *, char *, size_t), Object *object, const std::string &about)
{
	char text[512] = "";
	const int code = read(object, text, sizeof text);

	if (code == SYNOD_OK)
		return std::nullopt;
	return error_of(code, about, text);
}

} /* namespace detail */

} /* namespace synodpp */

#endif
