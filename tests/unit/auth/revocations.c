/* What members learn of revoked certificates from the namespace. */
/* test: subject=tls */
#include "tests/unit/namespace/parties.h"

#include "server/auth/revocations.h"
#include "shared/protocol/access.h"

struct received {
	unsigned times;
	size_t count;
	uint8_t last[REVOCATION_SIZE];
};

static void
receive(void *context, const struct revocation *revocations, size_t count)
{
	struct received *received = context;

	received->times++;
	received->count = count;
	if (count > 0)
		memcpy(received->last, revocations[count - 1].id.fingerprint, REVOCATION_SIZE);
}

static void
all_fingerprints_are_told_when_there_are_others(void **state)
{
	struct fixture fixture;
	struct revocations revocations = {0};
	struct received received = {0};
	char path[128];

	(void)state;
	fixture_open(&fixture);
	revocations_look(&revocations, fixture.namespace, 5000, receive, &received);
	assert_int_equal(0, received.times);

	assert_int_equal(SYNOD_OK, create(&fixture, REVOCATIONS_PATH));
	for (unsigned i = 0; i < 3; i++) {
		snprintf(path, sizeof path, REVOCATIONS_PATH "/%02x%062x", 0xab, i);
		assert_int_equal(SYNOD_OK, create(&fixture, path));
	}
	assert_int_equal(SYNOD_OK, create(&fixture, REVOCATIONS_PATH "/no-fingerprint"));
	revocations_look(&revocations, fixture.namespace, 5000, receive, &received); /* at once */
	assert_int_equal(1, received.times);
	assert_int_equal(3, received.count);
	assert_int_equal(0xab, received.last[0]);
	assert_int_equal(2, received.last[REVOCATION_SIZE - 1]);

	revocations_look(&revocations, fixture.namespace, 7000, receive, &received);
	assert_int_equal(1, received.times);
	assert_int_equal(SYNOD_OK, delete_node(&fixture, path));
	revocations_look(&revocations, fixture.namespace, 8000, receive, &received);
	assert_int_equal(2, received.times);
	assert_int_equal(2, received.count);
	fixture_close(&fixture);
}

#define FIRST  "1111111111111111111111111111111111111111111111111111111111111111"
#define SECOND "2222222222222222222222222222222222222222222222222222222222222222"
#define THIRD  "3333333333333333333333333333333333333333333333333333333333333333"

static bool
covers(const struct revocation *list, size_t count, const char *id_text, const char *name,
       bool is_member)
{
	struct certificate_id id;

	assert_true(certificate_id_parse(slice_of(id_text), &id));
	return revocations_cover(list, count, &id, name, is_member);
}

static void
name_covers_earlier_certificates_while_its_fingerprint_is_listed(void **state)
{
	struct revocation list[3], unused;

	(void)state;
	assert_true(revocation_parse(slice_of("client:bob"), slice_of(THIRD "@500"), &list[0]));
	assert_true(revocation_parse(slice_of("client:ann"), slice_of(SECOND "@500"), &list[1]));
	assert_true(revocation_parse(slice_of(SECOND), slice_of("ann"), &list[2]));
	assert_false(revocation_parse(slice_of("client:ann"), slice_of(SECOND "@"), &unused));
	assert_false(revocation_parse(slice_of("client:"), slice_of(SECOND "@1"), &unused));
	assert_false(revocation_parse(slice_of("server:ann"), slice_of(SECOND "@1"), &unused));
	assert_int_equal(2, revocations_prepare(list, 3));
	assert_true(covers(list, 2, FIRST "@500", "ann", false));
	assert_true(covers(list, 2, SECOND "@900", "", false));
	assert_false(covers(list, 2, FIRST "@501", "ann", false));
	assert_false(covers(list, 2, FIRST "@500", "ann", true));
	assert_false(covers(list, 2, FIRST "@500", "bob", false));
	assert_false(covers(list, 2, FIRST "@0", "", false));
}

static int
open_with_login(struct fixture *fixture, const char *login, uint8_t number, struct party *party)
{
	uint8_t secret[32] = {number};
	const struct operation open = {
		.op = OP_SESSION_OPEN, .secret = {secret, sizeof secret}, .user = slice_of(login)};
	struct command command = {.type = COMMAND_CLIENT, .op = OP_SESSION_OPEN};
	struct buffer body = BUFFER_EMPTY;
	int error;

	request_body_encode(&body, &open);
	command.body = buffer_slice(&body);
	error = apply(fixture, &command);
	*party = (struct party){.session = fixture->applied.session_opened};
	buffer_fini(&body);
	return error;
}

static int
put_as(struct fixture *fixture, struct party *party, const char *path, const char *data)
{
	act_as(fixture, party);
	return write_node(fixture, OP_PUT, OP_PARENTS, path, data);
}

/* Whichever member took the write, and however far that member is behind. */
static void
write_of_a_revoked_certificate_is_refused_when_it_is_applied(void **state)
{
	struct party admin, earlier, later, again;
	struct fixture fixture;

	(void)state;
	fixture_open(&fixture);
	admin = join(&fixture, 9);
	assert_int_equal(SYNOD_OK, open_with_login(&fixture, "ann//" FIRST "@100", 2, &earlier));
	assert_int_equal(SYNOD_OK, open_with_login(&fixture, "ann//" THIRD "@900", 3, &later));
	assert_int_equal(SYNOD_OK, put_as(&fixture, &earlier, "/node", "1"));
	assert_int_equal(SYNOD_OK, put_as(&fixture, &admin, REVOCATIONS_PATH "/" SECOND, "ann"));
	assert_int_equal(SYNOD_OK, put_as(&fixture, &earlier, "/node", "2"));
	assert_int_equal(SYNOD_OK,
	                 put_as(&fixture, &admin, REVOCATIONS_PATH "/client:ann", SECOND "@500"));
	assert_int_equal(SYNOD_SESSION_ENDED, put_as(&fixture, &earlier, "/node", "3"));
	assert_int_equal(SYNOD_WRONG_LOGIN,
	                 open_with_login(&fixture, "ann//" FIRST "@100", 4, &again));
	assert_int_equal(SYNOD_OK, put_as(&fixture, &later, "/node", "4"));

	assert_int_equal(SYNOD_OK, put_as(&fixture, &admin, REVOCATIONS_PATH "/" THIRD, "ann"));
	commit(&fixture);
	crash(&fixture);
	assert_int_equal(SYNOD_SESSION_ENDED, put_as(&fixture, &later, "/node", "5"));
	assert_data(&fixture, "/node", "4");
	fixture_close(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_fingerprints_are_told_when_there_are_others),
		cmocka_unit_test(name_covers_earlier_certificates_while_its_fingerprint_is_listed),
		cmocka_unit_test(write_of_a_revoked_certificate_is_refused_when_it_is_applied),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
