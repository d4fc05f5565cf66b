/* DNS answers from a catalog: the forms of names, aliases, permissions, the cache and the order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "tests/support/dns_rig.h"

#define ON_NODE(name, address) "'consul':{'format':2,'node':'" name "','node_address':'" address "'"
#define ON_HOST                ON_NODE("10.9.0.1", "10.9.0.1")

static struct dns_zone zone = {"consul", "127.0.0.1:8600", 0, "east", 0};
static struct dns_rig rig;

static int
set_up(void **state)
{
	(void)state;
	dns_rig_init(&rig);
	zone.addresses_max = 0;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	dns_rig_fini(&rig);
	return 0;
}

/* Store the record SERVICE/ID, with more FIELDS. */
static void
put(const char *name, const char *address, const char *fields)
{
	char path[200], text[600];

	snprintf(path, sizeof path, "/services/%s", name);
	snprintf(text, sizeof text, "{'address':'%s',%s}", address, fields);
	dns_rig_write(&rig, path, text);
}

static void
put_many(const char *service, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		char name[80], address[24];

		snprintf(name, sizeof name, "%s/i%u", service, i);
		snprintf(address, sizeof address, "10.0.%u.%u", i / 256, i % 256);
		put(name, address, "'port':80");
	}
}

static ldns_pkt *
ask(const char *name, const char *type, bool is_tcp)
{
	ldns_pkt *query = ldns_pkt_query_new(ldns_dname_new_frm_str(name),
	                                     ldns_get_rr_type_by_name(type), LDNS_RR_CLASS_IN, 0);
	struct buffer out = BUFFER_EMPTY;
	ldns_pkt *response;
	uint8_t *bytes;
	size_t size;

	assert_int_equal(ldns_pkt2wire(&bytes, query, &size), LDNS_STATUS_OK);
	size = dns_rig_ask(&rig, &zone, (struct slice){bytes, size}, is_tcp, &out);
	assert_true(out.size <= size);
	assert_int_equal(ldns_wire2pkt(&response, out.bytes, out.size), LDNS_STATUS_OK);
	buffer_fini(&out);
	free(bytes);
	ldns_pkt_free(query);
	return response;
}

/* The owner is printed unless it is that of the question. */
static void
print_section(FILE *out, const ldns_pkt *response, ldns_rr_list *records, const char *separator)
{
	const ldns_rdf *asked = ldns_rr_owner(ldns_rr_list_rr(ldns_pkt_question(response), 0));

	ldns_rr_list_sort(records);
	for (size_t i = 0; i < ldns_rr_list_rr_count(records); i++) {
		const ldns_rr *record = ldns_rr_list_rr(records, i);

		fputs(separator, out);
		if (ldns_dname_compare(asked, ldns_rr_owner(record)) != 0) {
			fputc(' ', out);
			ldns_rdf_print(out, ldns_rr_owner(record));
		}
		for (size_t k = 0; k < ldns_rr_rd_count(record); k++) {
			fputc(' ', out);
			ldns_rdf_print(out, ldns_rr_rdf(record, k));
		}
	}
}

static void
expect(const char *name, const char *type, const char *expected)
{
	ldns_pkt *response = ask(name, type, false);
	char text[1000];
	FILE *out = fmemopen(text, sizeof text, "w");

	fputs(ldns_lookup_by_id(ldns_rcodes, (int)ldns_pkt_get_rcode(response))->name, out);
	print_section(out, response, ldns_pkt_answer(response), ",");
	fputs(ldns_pkt_nscount(response) > 0 ? " SOA" : "", out);
	print_section(out, response, ldns_pkt_additional(response), " +");
	fclose(out);
	ldns_pkt_free(response);
	if (strcmp(text, expected) != 0)
		fail_msg("%s %s: '%s' instead of '%s'", name, type, text, expected);
}

/* Return the last byte of the address at POSITION. */
static unsigned
host_at(const ldns_pkt *response, size_t position)
{
	return ldns_rdf_data(
		ldns_rr_rdf(ldns_rr_list_rr(ldns_pkt_answer(response), position), 0))[3];
}

static void
service_names_have_consuls_forms(void **state)
{
	static const char *const names[] = {
		"v1.0.1.web.service.consul",  "A.Node.WEB.service.EAST.consul",
		"_web._tcp.consul",           "_web._blue.east.consul",
		"web.service.east.dc.consul", "web.service.default.ns.default.ap.east.dc.consul",
		"_odd.service.consul"};

	(void)state;
	put("web/a", "10.0.0.1", "'port':80,'tags':['v1.0.1','a.node','blue']");
	put("_odd/a", "10.0.0.1", ON_HOST "}");
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		expect(names[i], "A", "NOERROR, 10.0.0.1");
	expect("_odd.service.consul", "SRV",
	       "NOERROR, 1 1 0 0a000001.addr.consul. + 0a000001.addr.consul. 10.0.0.1");
	expect("0.1.web.service.consul", "A", "NOERROR SOA");
	expect("_tcp.consul", "A", "NOERROR SOA");
	expect("east.dc.consul", "A", "NOERROR SOA");
	expect("web.service.west.dc.consul", "A", "NXDOMAIN SOA");
	expect("web.service.team.ns.consul", "A", "NXDOMAIN SOA");
	expect("_._.consul", "SRV", "NXDOMAIN SOA");
	expect("0a0000011.addr.consul", "A", "NXDOMAIN SOA");
	expect("consul", "NS", "NOERROR, ns.consul. + ns.consul. 127.0.0.1");
}

static void
nodes_have_addresses_and_metadata(void **state)
{
	(void)state;
	put("web/a", "10.0.0.1", ON_HOST "}");
	put("web/z", "10.0.0.2", ON_NODE("db.1", "10.9.0.2") "}");
	put("web/b", "10.0.0.3", ON_NODE("db.1", "10.9.0.3") "}");
	expect("10.9.0.1.node.east.consul", "ANY", "NOERROR, 10.9.0.1");
	expect("0.1.node.consul", "A", "NOERROR SOA");
	expect("10.9.0.7.node.consul", "A", "NXDOMAIN SOA");
	expect("1.0.9.10.in-addr.arpa", "PTR", "NOERROR, 10.9.0.1.node.east.consul.");
	expect("DB.1.node.consul", "A", "NOERROR, 10.9.0.2");
	put("web/c", "10.0.0.4", ON_NODE("db.rack.west", "10.9.0.5") "}");
	expect("RACK.west.node.consul", "A", "NOERROR SOA");
	expect("west.node.consul", "A", "NOERROR SOA");
	expect("ack.west.node.consul", "A", "NXDOMAIN SOA");
	put("@nodes/db.1", "10.9.0.4",
	    "'state':'draining','metadata':{'k':'v','rfc1035-x':'bare'}," ON_NODE(
		    "db.1", "") ",'tagged_addresses':{'lan_ipv6':'fd00::4'}}");
	expect("db.1.node.consul", "A", "NOERROR, 10.9.0.4");
	expect("db.1.node.consul", "AAAA", "NOERROR, fd00::4");
	expect("db.1.node.consul", "TXT", "NOERROR, \"k=v\", \"bare\"");
	expect("4.0.9.10.in-addr.arpa", "PTR", "NOERROR, db.1.node.east.consul.");
	put("@nodes/db.1", "db.test", ON_NODE("db.1", "") "}");
	expect("db.1.node.consul", "A", "NOERROR, db.test.");
}

static void
name_exists_while_a_node_is_below_it(void **state)
{
	(void)state;
	put("web/a", "10.0.0.1", ON_NODE("a.r1.north", "10.9.0.1") "}");
	put("web/b", "10.0.0.2", ON_NODE("b.R2.North", "10.9.0.2") "}");
	put("web/c", "10.0.0.3", ON_NODE("c.far-north", "10.9.0.3") "}");
	expect("r1.north.node.consul", "A", "NOERROR SOA");
	expect("r2.north.node.consul", "A", "NOERROR SOA");
	expect("r3.north.node.consul", "A", "NXDOMAIN SOA");
	put("@nodes/b.r2.north", "10.9.0.2", ON_NODE("b.r2.north", "") "}");
	dns_rig_write(&rig, "/services/web/a", NULL);
	dns_rig_write(&rig, "/services/web/b", NULL);
	expect("r1.north.node.consul", "A", "NXDOMAIN SOA");
	expect("north.node.consul", "A", "NOERROR SOA");
	dns_rig_write(&rig, "/services/@nodes/b.r2.north", NULL);
	expect("north.node.consul", "A", "NXDOMAIN SOA");
	expect("far-north.node.consul", "A", "NOERROR SOA");
}

static void
aliases_are_followed_within_the_domain(void **state)
{
	(void)state;
	put("a/i", "b.service.consul.", "'port':1");
	expect("a.service.consul", "A", "NXDOMAIN, b.service.consul. SOA");
	put("b/i", "10.0.0.1", "'port':2");
	expect("a.service.consul", "A", "NOERROR, b.service.consul., b.service.consul. 10.0.0.1");
	expect("a.service.consul", "AAAA", "NOERROR, b.service.consul. SOA");
	expect("a.service.consul", "CNAME", "NOERROR, b.service.consul.");
	expect("a.service.consul", "SRV",
	       "NOERROR, 1 100 1 b.service.consul. + b.service.consul. 10.0.0.1");
	put("b/i", "db.test", "'port':2");
	expect("a.service.consul", "A", "NOERROR, b.service.consul., b.service.consul. db.test.");
	put("b/i", "a.service.consul", "'port':2");
	expect("a.service.consul", "A", "SERVFAIL");
	put("b/i", "b.service.consul", ON_HOST "}");
	expect("b.service.consul", "A", "NOERROR, 10.9.0.1");
	put("b/i", "not..valid", "'port':2");
	expect("b.service.consul", "A", "NOERROR SOA");
	expect("b.service.consul", "SRV", "NOERROR SOA");
	put_many("b", 40); /* these addresses do not all fit */
	expect("a.service.consul", "SRV", "NOERROR, 1 100 1 b.service.consul.");
}

static void
name_with_an_address_has_no_alias(void **state)
{
	(void)state;
	put("a/name", "db.test", "'port':1");
	expect("a.service.consul", "AAAA", "NOERROR, db.test.");
	put("a/ip", "10.0.0.1", "'port':1");
	expect("a.service.consul", "A", "NOERROR, 10.0.0.1");
	expect("a.service.consul", "AAAA", "NOERROR SOA");
	put("a/ip", "fd00::1", "'port':1");
	expect("a.service.consul", "A", "NOERROR SOA");
	expect("a.service.consul", "CNAME", "NOERROR SOA");
	expect("a.service.consul", "AAAA", "NOERROR, fd00::1");
}

static void
weights_and_tagged_addresses_are_consuls(void **state)
{
	(void)state;
	put("web/a", "a.test",
	    ON_HOST ",'tagged_addresses':{'lan_ipv6':{'Address':'fd00::1','Port':0}}}");
	put("web/b", "b.test", "'weight':9,'state':'warning'," ON_HOST ",'weight_warning':0}");
	expect("web.service.consul", "AAAA", "NOERROR, fd00::1");
	expect("web.service.consul", "SRV", "NOERROR, 1 0 0 b.test., 1 1 0 a.test.");
	put("web/b", "b.test", "'port':1");
	put("web/same", "B.test", "'port':1,'weight':5");
	expect("web.service.consul", "SRV", "NOERROR, 1 100 0 a.test., 1 100 1 b.test.");
}

static void
set_rule(const char *path, const char *rights)
{
	struct buffer rules = BUFFER_EMPTY, rule = BUFFER_EMPTY;

	access_rules_path(&rules, slice_of(path));
	access_rule_path(&rule, slice_of(path), slice_of("dns"));
	buffer_append(&rules, "", 1);
	buffer_append(&rule, "", 1);
	dns_rig_write(&rig, (const char *)rules.bytes, path);
	dns_rig_write(&rig, (const char *)rule.bytes, rights);
	buffer_fini(&rules);
	buffer_fini(&rule);
}

static void
no_name_reveals_what_the_rules_hide(void **state)
{
	(void)state;
	put("alias/i", "web.service.consul", "'port':1");
	put("web/a", "10.0.0.1", ON_HOST "}");
	put("@nodes/10.9.0.1", "10.9.0.1", "'metadata':{'k':'v'}," ON_HOST "}");
	dns_rig_write(&rig, ACCESS_CLOSED_PATH, "");
	expect("10.9.0.1.node.consul", "A", "SERVFAIL");
	expect("consul.service.consul", "A", "SERVFAIL");
	set_rule("/services", "read,watch");
	set_rule("/services/@nodes", "none");
	expect("web.service.consul", "A", "NOERROR, 10.0.0.1");
	expect("10.9.0.1.node.consul", "ANY", "NOERROR, 10.9.0.1");
	set_rule("/services/web/a", "none");
	expect("web.service.consul", "A", "NOERROR SOA");
	expect("a.web.instance.consul", "A", "NXDOMAIN SOA");
	expect("alias.service.consul", "A", "NOERROR, web.service.consul. SOA");
	expect("alias.service.consul", "SRV", "NOERROR, 1 100 1 web.service.consul.");
	expect("10.9.0.1.node.consul", "A", "NXDOMAIN SOA");
	expect("1.0.9.10.in-addr.arpa", "PTR", "REFUSED");
}

static void
pool_is_rebuilt_only_when_its_service_changes(void **state)
{
	(void)state;
	put("web/a", "10.0.0.1", ON_HOST "}");
	expect("web.service.consul", "A", "NOERROR, 10.0.0.1");
	TAILQ_FIRST(&rig.answerer.pools.by_use)->targets[0].ip.bytes[3] = 99; /* marks the pool */
	put("other/a", "10.0.0.2", ON_HOST "}");
	expect("WEB.service.consul", "A", "NOERROR, 10.0.0.99");
	put("@nodes/10.9.0.1", "10.9.0.1", "'state':'draining'," ON_HOST "}");
	expect("web.service.consul", "A", "NOERROR SOA");
	dns_rig_write(&rig, "/services/@nodes/10.9.0.1", NULL);
	expect("web.service.consul", "A", "NOERROR, 10.0.0.1");
	dns_rig_write(&rig, "/services/web/a", NULL);
	expect("web.service.consul", "A", "NOERROR SOA");
}

static void
cache_stays_within_its_limit(void **state)
{
	(void)state;
	put_many("web", 1);
	for (unsigned i = 0; i < 17000; i++) {
		char name[40];

		snprintf(name, sizeof name, "%u.web.instance.consul", i);
		ldns_pkt_free(ask(name, "A", false));
	}
	assert_in_range(rig.answerer.pools.size, DNS_POOLS_SIZE_MAX / 2, DNS_POOLS_SIZE_MAX);
	expect("I0.web.instance.consul", "A", "NOERROR, 10.0.0.0");
}

/* The hosts 1, 2 and 3 weigh as much as their numbers; the last has two instances. */
static void
order_follows_the_weights(void **state)
{
	unsigned counts[4][4] = {{0}};

	(void)state;
	put("web/a", "10.0.0.3", "'port':1,'weight':2");
	put("web/b", "10.0.0.1", "'port':1,'weight':1");
	put("web/c", "10.0.0.2", "'port':1,'weight':2");
	put("web/d", "10.0.0.3", "'port':2,'weight':1");
	for (unsigned i = 0; i < 6000; i++) {
		ldns_pkt *response = ask("web.service.consul", "A", false);

		assert_int_equal(ldns_pkt_ancount(response), 3);
		counts[host_at(response, 0)][host_at(response, 1)]++;
		ldns_pkt_free(response);
	}
	for (unsigned first = 1; first <= 3; first++)
		for (unsigned second = 1; second <= 3; second++) {
			unsigned expected =
				first == second ? 0 : 1000 * first * second / (6 - first);

			assert_in_range(counts[first][second], expected * 85 / 100,
			                expected * 115 / 100);
		}
}

static void
truncated_responses_cover_the_service_evenly(void **state)
{
	unsigned counts[87] = {0};

	(void)state;
	put_many("web", 87);
	for (unsigned i = 0; i < 600; i++) {
		ldns_pkt *response = ask("web.service.consul", "A", false);

		assert_int_equal(ldns_pkt_ancount(response), 29);
		for (size_t k = 0; k < 29; k++)
			counts[host_at(response, k)]++;
		ldns_pkt_free(response);
	}
	for (size_t i = 0; i < 87; i++)
		assert_in_range(counts[i], 150, 250);
}

static void
targets_beyond_the_reach_of_a_pointer_get_their_addresses(void **state)
{
	ldns_pkt *response;

	(void)state;
	put_many("web", 600);
	response = ask("web.service.consul", "SRV", true);
	assert_int_equal(ldns_pkt_arcount(response), 600);
	for (size_t i = 0; i < 600; i++) {
		const ldns_rr *srv = ldns_rr_list_rr(ldns_pkt_answer(response), i);
		const ldns_rr *address = ldns_rr_list_rr(ldns_pkt_additional(response), i);

		assert_int_equal(ldns_dname_compare(ldns_rr_rdf(srv, 3), ldns_rr_owner(address)),
		                 0);
	}
	ldns_pkt_free(response);
}

static void
limited_responses_follow_the_weights_and_are_not_truncated(void **state)
{
	unsigned counts[4] = {0};

	(void)state;
	zone.addresses_max = 1;
	put("web/a", "10.0.0.1", "'port':80,'weight':300");
	put("web/b", "10.0.0.2", "'port':80,'weight':100");
	put("web/c", "fd00::3", "'port':80");
	for (unsigned i = 0; i < 400; i++) {
		ldns_pkt *response = ask("web.service.consul", "A", i % 2 == 0);

		assert_int_equal(ldns_pkt_ancount(response), 1);
		assert_false(ldns_pkt_tc(response));
		counts[host_at(response, 0)]++;
		ldns_pkt_free(response);
	}
	assert_in_range(counts[2], 60, 140);
	expect("web.service.consul", "AAAA", "NOERROR, fd00::3");
}

static void
an_address_that_is_no_host_is_left_out_and_not_healthy(void **state)
{
	(void)state;
	dns_rig_write(&rig, "/services/web/url",
	              "{'port':80," ON_HOST ",'address':'https://shop.test/'}}");
	expect("web.service.consul", "A", "NOERROR SOA");
	expect("web.service.consul", "SRV", "NOERROR SOA");
	put("web/kept", "10.0.0.1",
	    "'port':80,'state':'warning','checks':[{'id':'c','kind':'ttl','status':'critical',"
	    "'source':'expiry','protected':true}]");
	expect("web.service.consul", "A", "NOERROR, 10.0.0.1");
	expect("1.0.0.10.in-addr.arpa", "PTR", "NOERROR, kept.web.instance.consul.");
	put("web/portless", "10.0.0.2", ON_HOST "}");
	expect("web.service.consul", "A", "NOERROR, 10.0.0.2");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(service_names_have_consuls_forms),
		TEST(nodes_have_addresses_and_metadata),
		TEST(name_exists_while_a_node_is_below_it),
		TEST(aliases_are_followed_within_the_domain),
		TEST(name_with_an_address_has_no_alias),
		TEST(weights_and_tagged_addresses_are_consuls),
		TEST(no_name_reveals_what_the_rules_hide),
		TEST(pool_is_rebuilt_only_when_its_service_changes),
		TEST(cache_stays_within_its_limit),
		TEST(order_follows_the_weights),
		TEST(limited_responses_follow_the_weights_and_are_not_truncated),
		TEST(an_address_that_is_no_host_is_left_out_and_not_healthy),
		TEST(truncated_responses_cover_the_service_evenly),
		TEST(targets_beyond_the_reach_of_a_pointer_get_their_addresses),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
