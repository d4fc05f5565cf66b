/* Compares the lines "KEY = VALUE" of the members' shared settings. */
#include "client/cli/cluster/setting_check.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "shared/base/buffer.h"

static constexpr char SEPARATOR[] = " = ";
static constexpr char NO_AUDIT[] = "audit = off\n"; /* the only default that members report */

/* Return "" if MEMBER has not reported its settings. */
static const char *
lines_of(const struct synod_member_status *member)
{
	return member->error == SYNOD_OK ? member->details->shared_settings : "";
}

/* Read the line at *AT, and move *AT to the next one.  Returns false at the end. */
static bool
next_setting(const char **at, struct slice *key, struct slice *value)
{
	const char *end = strchr(*at, '\n'), *separator = strstr(*at, SEPARATOR);

	if (end == nullptr || separator == nullptr || separator > end)
		return false;

	const char *start = separator + strlen(SEPARATOR);

	*key = (struct slice){(const uint8_t *)*at, (size_t)(separator - *at)};
	*value = (struct slice){(const uint8_t *)start, (size_t)(end - start)};
	*at = end + 1;
	return true;
}

/* The result is absent if the setting has its default. */
static struct slice
value_of(const char *lines, struct slice wanted)
{
	struct slice key, value;

	while (next_setting(&lines, &key, &value))
		if (slice_equal(key, wanted))
			return value;
	return (struct slice){};
}

/* The settings of the ZooKeeper port have no effect on a member without one. */
static bool
is_compared(const struct synod_member_status *member, const struct verdict *verdict,
            struct slice key)
{
	static constexpr char prefix[] = "zookeeper_";

	if (lines_of(member)[0] == '\0' || verdict_is_foreign(verdict, member))
		return false;
	if (key.size < strlen(prefix) || memcmp(key.bytes, prefix, strlen(prefix)) != 0)
		return true;
	return member->details->zookeeper_port != 0;
}

static void
compare_setting(struct diagnosis *diagnosis, const struct synod_status *status,
                const struct verdict *verdict, struct slice key)
{
	char *found = must_format("%.*s differs between the members:", (int)key.size,
	                          (const char *)key.bytes);
	const char *first = nullptr;
	bool differs = false;

	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		if (!is_compared(member, verdict, key))
			continue;

		struct slice value = value_of(lines_of(member), key);
		struct slice shown = value.bytes != nullptr ? value : slice_of("default");
		char *longer = must_format("%s %s=%.*s", found, member->name, (int)shown.size,
		                           (const char *)shown.bytes);

		free(found);
		found = longer;
		if (first == nullptr)
			first = lines_of(member);
		else if (!slice_equal(value, value_of(first, key)))
			differs = true;
	}
	if (differs)
		diagnosis_add(
			diagnosis, "ensemble", "settings",
			"give it the same value in the configuration of every member, and restart "
			"the changed members one at a time",
			found);
	free(found);
}

/* Return true if one of the first COUNT members reports KEY. */
static bool
is_reported(const struct synod_status *status, size_t count, struct slice key)
{
	for (size_t i = 0; i < count; i++)
		if (value_of(lines_of(&status->members[i]), key).bytes != nullptr)
			return true;
	return false;
}

void
setting_check_run(struct diagnosis *diagnosis, const struct synod_status *status,
                  const struct verdict *verdict)
{
	size_t wrong_count = diagnosis->wrong_count, known = 0;

	for (size_t i = 0; i < status->member_count; i++) {
		const char *lines = lines_of(&status->members[i]);
		struct slice key, value;

		if (is_compared(&status->members[i], verdict, slice_of("")))
			known++;
		while (next_setting(&lines, &key, &value))
			if (!is_reported(status, i, key))
				compare_setting(diagnosis, status, verdict, key);
	}
	if (known > 1 && diagnosis->wrong_count == wrong_count) {
		char *found = must_format("%zu members have the same shared settings", known);

		diagnosis_add(diagnosis, "ensemble", "settings", nullptr, found);
		free(found);
	}
}

char *
setting_check_lines(const struct synod_status *status)
{
	const char *lines = "";

	for (size_t i = 0; i < status->member_count; i++) {
		const struct synod_member_status *member = &status->members[i];

		if (lines_of(member)[0] != '\0' &&
		    (lines[0] == '\0' || strcmp(member->role, "leader") == 0))
			lines = lines_of(member);
	}
	if (lines[0] == '\0')
		return nullptr;
	if (strncmp(lines, NO_AUDIT, strlen(NO_AUDIT)) == 0)
		lines += strlen(NO_AUDIT);
	return must_copy(lines);
}
