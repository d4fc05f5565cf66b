/* The DNS gateway's queries and responses, in wire format. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "tests/support/dns_rig.h"

static const struct dns_zone zone = {"synod.example", "127.0.0.1:8600", 5, "dc1", 0};

static struct synod_instance instances[400];
static char addresses[400][20];

/* The service "web" has the first COUNT instances. */
static void
fill_catalog(struct dns_rig *rig, size_t count)
{
	dns_rig_init(rig);
	dns_rig_write(rig, "/services/db/a.b", "{'address':'10.0.2.1','port':1}");
	dns_rig_write(rig, "/services/db/v6", "{'address':'4321:0:1:2:3:4:567:89ab','port':1}");
	dns_rig_write(rig, "/services/mail/c", "{'address':'10.0.2.1','port':2}");
	for (size_t i = 0; i < count; i++) {
		char path[80], text[120];

		snprintf(path, sizeof path, "/services/web/%s", instances[i].id);
		snprintf(text, sizeof text,
		         "{'address':'%s','port':%zu,'tags':['blue'],'consul':{}}",
		         instances[i].address, 80 + i);
		dns_rig_write(rig, path, text);
	}
}

/* Return the response for NAME and TYPE.  A UDP_SIZE of 0 disables EDNS. */
static ldns_pkt *
ask(const char *name, ldns_rr_type type, size_t count, uint16_t udp_size, bool is_tcp)
{
	ldns_pkt *question =
		ldns_pkt_query_new(ldns_dname_new_frm_str(name), type, LDNS_RR_CLASS_IN, LDNS_RD);
	struct buffer out = BUFFER_EMPTY;
	struct dns_rig rig;
	ldns_pkt *answer;
	uint8_t *bytes;
	size_t size;

	if (udp_size > 0)
		ldns_pkt_set_edns_udp_size(question, udp_size);
	ldns_pkt_set_id(question, 4711);
	assert_int_equal(ldns_pkt2wire(&bytes, question, &size), LDNS_STATUS_OK);
	fill_catalog(&rig, count);
	dns_rig_ask(&rig, &zone, (struct slice){bytes, size}, is_tcp, &out);
	assert_int_equal(ldns_wire2pkt(&answer, out.bytes, out.size), LDNS_STATUS_OK);
	assert_int_equal(ldns_pkt_id(answer), 4711);
	assert_true(ldns_pkt_qr(answer));
	if (!is_tcp)
		assert_true(out.size <= (udp_size > 512 ? udp_size : 512));
	dns_rig_fini(&rig);
	buffer_fini(&out);
	free(bytes);
	ldns_pkt_free(question);
	return answer;
}

static int
make_instances(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 400; i++) {
		snprintf(addresses[i], sizeof addresses[i], "10.0.%u.%u", i / 200, i % 200);
		instances[i] = (struct synod_instance){
			.id = addresses[i], .address = addresses[i], .port = 80, .weight = 100};
	}
	return 0;
}

static void
answers_what_was_asked(void **state)
{
	static const struct {
		const char *name;
		ldns_rr_type type;
		unsigned code, answers, others;
	} cases[] = {
		{"web.service.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 2, 0},
		{"WEB.Service.SYNOD.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 2, 0},
		{"blue.web.service.dc1.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 2, 0},
		{"dc1.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0, 0},
		{"dc2.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0, 0},
		{"_tcp.service.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0, 0},
		{"_blue.service.dc1.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0, 0},
		{"synod.example.", LDNS_RR_TYPE_AXFR, LDNS_RCODE_REFUSED, 0, 0},
		{"synod.example.", LDNS_RR_TYPE_IXFR, LDNS_RCODE_REFUSED, 0, 0},
		{"web.service.synod.example.", LDNS_RR_TYPE_AXFR, LDNS_RCODE_REFUSED, 0, 0},
		{"a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.web.instance."
	         "synod.example.",
	         LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0, 0},
		{"_web._tcp.service.synod.example.", LDNS_RR_TYPE_SRV, LDNS_RCODE_NOERROR, 2, 2},
		{"web.service.synod.example.", LDNS_RR_TYPE_AAAA, LDNS_RCODE_NOERROR, 0, 0},
		{"nix.service.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0, 0},
		{"a.b.web.service.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0, 0},
		{"service.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0, 0},
		{"synod.example.", LDNS_RR_TYPE_SOA, LDNS_RCODE_NOERROR, 1, 0},
		{"ns.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 1, 0},
		{"0a000001.addr.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 1, 0},
		{"0a00000.addr.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0, 0},
		{"0a00000g.addr.synod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0, 0},
		{"example.", LDNS_RR_TYPE_A, LDNS_RCODE_REFUSED, 0, 0},
		{"xsynod.example.", LDNS_RR_TYPE_A, LDNS_RCODE_REFUSED, 0, 0},
		{".", LDNS_RR_TYPE_NS, LDNS_RCODE_REFUSED, 0, 0},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		ldns_pkt *answer = ask(cases[i].name, cases[i].type, 2, 0, false);

		assert_int_equal(ldns_pkt_get_rcode(answer), cases[i].code);
		assert_int_equal(ldns_pkt_ancount(answer), cases[i].answers);
		assert_int_equal(ldns_pkt_arcount(answer), cases[i].others);
		/* A negative response has an SOA, which sets its cache time. */
		assert_int_equal(ldns_pkt_nscount(answer),
		                 cases[i].answers == 0 && cases[i].code != LDNS_RCODE_REFUSED);
		ldns_pkt_free(answer);
	}
}

/* PTR records point to names that have SRV and TXT records. */
static void
pointers_lead_to_instances(void **state)
{
	ldns_pkt *answer = ask("_web._tcp.service.synod.example.", LDNS_RR_TYPE_PTR, 1, 0, false);
	const ldns_rr *record = ldns_rr_list_rr(ldns_pkt_answer(answer), 0);
	const char *id = instances[0].id;
	char *name;

	(void)state;
	assert_int_equal(ldns_pkt_ancount(answer), 1);
	name = ldns_rdf2str(ldns_rr_rdf(record, 0));
	assert_string_equal(name, "10.0.0.0.web.instance.synod.example.");
	ldns_pkt_free(answer);
	answer = ask(name, LDNS_RR_TYPE_SRV, 1, 0, false);
	assert_int_equal(ldns_pkt_ancount(answer), 1);
	ldns_pkt_free(answer);
	free(name);

	instances[0].id = "a\\b c";
	answer = ask("_web._tcp.service.synod.example.", LDNS_RR_TYPE_PTR, 1, 0, false);
	record = ldns_rr_list_rr(ldns_pkt_answer(answer), 0);
	assert_memory_equal(ldns_rdf_data(ldns_rr_rdf(record, 0)), "\5a\\b c\3web", 10);
	ldns_pkt_free(answer);
	instances[0].id = id;
}

/* A reverse lookup returns the instances' own names. */
static void
names_who_is_at_an_address(void **state)
{
	static const struct {
		const char *name;
		unsigned code, answers;
	} cases[] = {
		{"1.2.0.10.in-addr.arpa.", LDNS_RCODE_NOERROR, 2},
		{"b.a.9.8.7.6.5.0.4.0.0.0.3.0.0.0.2.0.0.0.1.0.0.0.0.0.0.0.1.2.3.4.IP6.ARPA.",
	         LDNS_RCODE_NOERROR, 1},
		{"2.0.10.in-addr.arpa.", LDNS_RCODE_REFUSED, 0},
		{"ip6.arpa.", LDNS_RCODE_REFUSED, 0},
		{"0.1.2.0.10.in-addr.arpa.", LDNS_RCODE_REFUSED, 0},
		{"256.2.0.10.in-addr.arpa.", LDNS_RCODE_REFUSED, 0},
		{"a:b.2.0.10.in-addr.arpa.", LDNS_RCODE_REFUSED, 0},
		{"arpa.", LDNS_RCODE_REFUSED, 0},
	};
	ldns_pkt *answer;
	char *name;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		answer = ask(cases[i].name, LDNS_RR_TYPE_PTR, 0, 0, false);
		assert_int_equal(ldns_pkt_get_rcode(answer), cases[i].code);
		assert_int_equal(ldns_pkt_ancount(answer), cases[i].answers);
		ldns_pkt_free(answer);
	}
	answer = ask(cases[0].name, LDNS_RR_TYPE_PTR, 0, 0, false);
	name = ldns_rdf2str(ldns_rr_rdf(ldns_rr_list_rr(ldns_pkt_answer(answer), 0), 0));
	assert_string_equal(name, "a.b.db.instance.synod.example.");
	free(name);
	ldns_pkt_free(answer);

	answer = ask(cases[0].name, LDNS_RR_TYPE_A, 0, 0, false);
	assert_int_equal(ldns_pkt_get_rcode(answer), LDNS_RCODE_NOERROR);
	assert_int_equal(ldns_pkt_ancount(answer), 0);
	name = ldns_rdf2str(ldns_rr_owner(ldns_rr_list_rr(ldns_pkt_authority(answer), 0)));
	assert_string_equal(name, "in-addr.arpa.");
	free(name);
	ldns_pkt_free(answer);

	/* An unknown address is refused, so that the resolver asks another server. */
	answer = ask("2.2.0.10.in-addr.arpa.", LDNS_RR_TYPE_PTR, 0, 0, false);
	assert_int_equal(ldns_pkt_get_rcode(answer), LDNS_RCODE_REFUSED);
	assert_false(ldns_pkt_aa(answer));
	ldns_pkt_free(answer);
}

static void
cuts_what_does_not_fit_and_says_so(void **state)
{
	ldns_pkt *answer = ask("web.service.synod.example.", LDNS_RR_TYPE_SRV, 400, 0, false);
	size_t few = ldns_pkt_ancount(answer);

	(void)state;
	assert_true(ldns_pkt_tc(answer));
	assert_true(few >= 6);
	ldns_pkt_free(answer);
	answer = ask("web.service.synod.example.", LDNS_RR_TYPE_SRV, 400, 1232, false);
	assert_true(ldns_pkt_tc(answer));
	assert_true(ldns_pkt_ancount(answer) > few);
	ldns_pkt_free(answer);
	answer = ask("web.service.synod.example.", LDNS_RR_TYPE_SRV, 70, 8192, false);
	assert_false(ldns_pkt_tc(answer));
	assert_int_equal(ldns_pkt_arcount(answer), 70);
	ldns_pkt_free(answer);
	answer = ask("web.service.synod.example.", LDNS_RR_TYPE_SRV, 400, 0, true);
	assert_false(ldns_pkt_tc(answer));
	assert_int_equal(ldns_pkt_ancount(answer), 400);
	ldns_pkt_free(answer);
}

static void
tells_an_address_once(void **state)
{
	ldns_pkt *answer;

	(void)state;
	instances[1].address = addresses[0];
	answer = ask("web.service.synod.example.", LDNS_RR_TYPE_A, 3, 0, false);
	assert_int_equal(ldns_pkt_ancount(answer), 2);
	ldns_pkt_free(answer);
	answer = ask("web.service.synod.example.", LDNS_RR_TYPE_SRV, 3, 0, false);
	assert_int_equal(ldns_pkt_ancount(answer), 3);
	assert_int_equal(ldns_pkt_arcount(answer), 2);
	ldns_pkt_free(answer);
	instances[1].address = addresses[1];
}

static void
refuses_what_is_no_question(void **state)
{
	uint8_t bytes[] = {1, 2, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 63};
	struct buffer out = BUFFER_EMPTY;
	struct dns_query query;

	(void)state;
	assert_int_equal(
		dns_query_parse(&zone, (struct slice){bytes, sizeof bytes}, false, &query, &out),
		DNS_ANSWERED);
	assert_int_equal(out.size, 12);
	assert_int_equal(out.bytes[3] & 15, LDNS_RCODE_FORMERR);
	dns_query_fini(&query);
	/* Responding to a response could start an endless loop. */
	bytes[2] |= 0x80;
	assert_int_equal(
		dns_query_parse(&zone, (struct slice){bytes, sizeof bytes}, false, &query, &out),
		DNS_DROP);
	dns_query_fini(&query);
	assert_int_equal(dns_query_parse(&zone, (struct slice){bytes, 11}, false, &query, &out),
	                 DNS_DROP);
	dns_query_fini(&query);
	buffer_fini(&out);
}

/* Return the response to an SOA query with COUNT OPT records, each with the DO bit IS_DO_SET. */
static ldns_pkt *
ask_with_opt(uint8_t count, bool is_do_set)
{
	const uint8_t head[] = {1, 2, 0, 0, 0, 1, 0, 0, 0, 0, 0, count};
	const uint8_t opt[] = {0, 0, 41, 4, 208, 0, 0, is_do_set ? 0x80 : 0, 0, 0, 0};
	static const char question[] = "\5synod\7example\0\0\6\0\1";
	struct buffer in = BUFFER_EMPTY, out = BUFFER_EMPTY;
	struct dns_query query;
	ldns_pkt *answer;

	buffer_append(&in, head, sizeof head);
	buffer_append(&in, question, sizeof question - 1);
	for (unsigned i = 0; i < count; i++)
		buffer_append(&in, opt, sizeof opt);
	assert_int_equal(dns_query_parse(&zone, buffer_slice(&in), false, &query, &out),
	                 DNS_ANSWERED);
	assert_int_equal(ldns_wire2pkt(&answer, out.bytes, out.size), LDNS_STATUS_OK);
	dns_query_fini(&query);
	buffer_fini(&in);
	buffer_fini(&out);
	return answer;
}

static void
response_copies_the_do_bit(void **state)
{
	(void)state;
	for (unsigned is_set = 0; is_set < 2; is_set++) {
		ldns_pkt *answer = ask_with_opt(1, is_set);

		assert_int_equal(ldns_pkt_ancount(answer), 1);
		assert_int_equal(ldns_pkt_edns_do(answer), is_set);
		ldns_pkt_free(answer);
	}
}

static void
second_opt_record_is_a_format_error(void **state)
{
	ldns_pkt *answer = ask_with_opt(2, false);

	(void)state;
	assert_int_equal(ldns_pkt_get_rcode(answer), LDNS_RCODE_FORMERR);
	ldns_pkt_free(answer);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(answers_what_was_asked),
		cmocka_unit_test(pointers_lead_to_instances),
		cmocka_unit_test(names_who_is_at_an_address),
		cmocka_unit_test(cuts_what_does_not_fit_and_says_so),
		cmocka_unit_test(tells_an_address_once),
		cmocka_unit_test(refuses_what_is_no_question),
		cmocka_unit_test(response_copies_the_do_bit),
		cmocka_unit_test(second_opt_record_is_a_format_error),
	};

	return cmocka_run_group_tests(tests, make_instances, NULL);
}
