#!/usr/bin/env bash
# Conformance of all clients: the gate's selection from sessions.sh, rotation.sh, watches.sh, caches.sh, services.sh, links.sh and queues.sh.
# test: omit=asan,coverage
scenarios=(
	test_sessions.py::test_a_new_session_follows_one_that_was_ended
	test_sessions.py::test_writes_whose_responses_were_lost_are_applied_once
	test_rotation.py::test_a_token_rotation_costs_no_lock_term_registration_or_write
	test_watches.py::test_a_watch_begins_with_a_state_or_after_a_revision
	test_watches.py::test_a_watch_has_no_gap_when_members_fail
	test_registration.py::test_an_instance_is_found_while_it_is_registered_and_healthy
	test_registration.py::test_a_drain_lasts_until_the_operator_ends_it
	test_caches.py::test_a_cache_follows_a_subtree_that_comes_and_goes
	test_balancing.py::test_a_shared_catalog_has_only_services_and_their_usable_instances
	test_links.py::test_events_do_not_end_the_search_for_another_member
	test_links.py::test_a_copy_is_current_only_once_it_has_what_it_missed
	test_queues.py::test_a_counter_has_64_bits
	test_queues.py::test_items_come_in_order_until_they_are_acknowledged
	test_queues.py::test_a_failed_acknowledgement_returns_its_item
)
exec bash tests/conformance/run.sh -k 'not (-20000 or -state)' "${scenarios[@]/#/tests/conformance/scenarios/}"
