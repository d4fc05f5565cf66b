/* Site labels among whole members. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/peers.h"
#include "server/member/sites.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

static void
restart_in(struct stage *stage, unsigned index, const char *site)
{
	stage_stop(stage, index);
	stage->members[index].site = site;
	assert_int_equal(stage_start(stage, index), SYNOD_OK);
	stage_run(stage, 1000);
}

static void
every_member_learns_a_site_and_keeps_it_while_the_link_is_down(void **state)
{
	struct stage *stage = stage_new(3);
	struct member *first = stage->members[0].member;
	uint64_t version;

	(void)state;
	stage_run(stage, 2000);
	version = first->membership.version;
	restart_in(stage, 2, "west");
	for (unsigned i = 0; i < 3; i++) {
		assert_string_equal(sites_of(stage->members[i].member, 3), "west");
		assert_string_equal(sites_of(stage->members[i].member, 2), "");
		assert_string_equal(sites_of(stage->members[i].member, 99), "");
	}
	assert_int_equal(first->membership.version, version + 1);
	restart_in(stage, 2, "west");
	assert_int_equal(first->membership.version, version + 1);
	restart_in(stage, 2, "east");
	stage_stop(stage, 2);
	stage_run(stage, 2000);
	assert_string_equal(sites_of(first, 3), "east");
	stage_free(stage);
}

/* Deliver FACTS from member 2.  Without SITE.bytes they end where those of earlier releases do. */
static int
deliver_facts(struct member *member, struct slice site)
{
	struct buffer body = {0};
	struct frame frame = {.type = FRAME_FACTS};
	int error;

	pack_array(&body, site.bytes != NULL ? 4 : 3);
	pack_string(&body, slice_of("b:1"));
	pack_string(&body, slice_of("b:2"));
	pack_bool(&body, false);
	if (site.bytes != NULL)
		pack_string(&body, site);
	frame.body = buffer_slice(&body);
	error = peers_handler.on_frame(member, 2, &frame);
	buffer_fini(&body);
	return error;
}

static void
a_reported_site_is_validated_and_may_be_absent(void **state)
{
	struct stage *stage = stage_new(3);
	struct member *member = stage->members[0].member;
	uint8_t text[MEMBER_NAME_MAX + 1];

	(void)state;
	memset(text, 'x', sizeof text);
	assert_int_equal(deliver_facts(member, (struct slice){text, MEMBER_NAME_MAX}), SYNOD_OK);
	assert_int_equal(deliver_facts(member, (struct slice){text, sizeof text}),
	                 SYNOD_BAD_MESSAGE);
	assert_int_equal(deliver_facts(member, slice_of("two words")), SYNOD_BAD_MESSAGE);
	text[1] = '\0';
	assert_int_equal(deliver_facts(member, (struct slice){text, 3}), SYNOD_BAD_MESSAGE);
	assert_int_equal(strlen(sites_of(member, 2)), MEMBER_NAME_MAX);
	assert_int_equal(deliver_facts(member, (struct slice){NULL, 0}), SYNOD_OK);
	assert_string_equal(sites_of(member, 2), "");
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_member_learns_a_site_and_keeps_it_while_the_link_is_down),
		cmocka_unit_test(a_reported_site_is_validated_and_may_be_absent),
	};

	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
