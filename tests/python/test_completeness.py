"""Every function of the public C headers has a Python name in both APIs, or a reason for having none."""

import inspect
import pathlib
import re

import pytest

import synod
import synod.aio

HEADERS = [pathlib.Path(__file__).resolve().parents[2] / "client" / name for name in ("synod.h", "discovery.h")]

# C functions without "synod_", and the Python name that does their job, in `synod` and in `synod.aio`.
IN_BOTH_APIS = """
open                                     Client
close                                    Client.close
problem                                  Client.problem
statistics                               Client.statistics
session_id                               Client.session
session_remaining_ms                     Client.session_remaining
session_export                           Client.session_key
add_digest                               Client.add_digest
create                                   Client.create
set                                      Client.set
put                                      Client.put
delete                                   Client.delete
get                                      Client.get
stat                                     Client.stat
list                                     Client.list
log                                      Client.history
quotas                                   Client.quotas
count                                    Client.count
versions                                 Client.versions
read_at                                  Client.get_at
revision_at                              Client.revision_at
get_acl                                  Client.get_acl
set_acl                                  Client.set_acl
txn                                      Client.transact
read_txn                                 Client.read_transact
watch_open                               Client.watch
watch_next                               Watch.next
watch_revision                           Watch.revision
watch_close                              Watch.close
cache_open                               Client.cache
cache_wait                               Cache.wait
cache_status                             Cache.status
cache_snapshot                           Cache.snapshot
cache_close                              Cache.close
lease_grant                              Client.lease
lease_keep                               Client.keep_lease
lease_let_go                             Lease.let_go
lease_remaining_ms                       Lease.remaining
lease_revoke                             Client.revoke_lease
session_end                              Client.end_session
owned                                    Client.owned
owners                                   Client.owners
contend                                  Client.contend
withdraw lease_withdraw                  Client.withdraw
lock_acquire                             Client.lock
lock_token                               Lock.token
lock_remaining_ms                        Lock.remaining
lock_guard                               Lock.guard
lock_contender                           Lock.contender
lock_release                             Lock.release
election_campaign                        Client.lead
election_token                           Leadership.token
election_remaining_ms                    Leadership.remaining
election_guard                           Leadership.guard
election_proclaim                        Leadership.proclaim
election_resign                          Leadership.release
election_leader                          Client.leader
election_observe                         Client.observe
observer_close                           Observer.close
candidate_open                           Client.candidate
candidate_wait                           Candidate.next
candidate_remaining_ms                   Term.remaining
candidate_yield                          Term.resign
candidate_proclaim                       Candidate.proclaim
candidate_problem                        Candidate.problem
candidate_close                          Candidate.close
barrier_enter                            Barrier.enter
barrier_leave                            Barrier.leave
counter_add                              Counter.add
queue_put                                Queue.put
queue_take                               Queue.take
queue_claim                              Queue.claim
queue_ack                                Claim.ack
queue_release                            Claim.release
status status_of                         Client.status
members                                  Client.members
access                                   Client.access
transfer                                 Client.transfer_leadership
member_add                               Client.add_member
member_change                            Client.change_member
revision_raise                           Client.raise_revision
copy                                     Client.copy_database
service_register                         Client.register
service_id                               Registration.id
service_status                           Registration.status
service_health                           Registration.health
service_set_health                       Registration.set_health
service_set_weight                       Registration.set_weight
service_set_tags                         Registration.set_tags
service_set_metadata                     Registration.set_metadata
service_close                            Registration.close
service_deregister                       Registration.close
instance_register                        Client.add_instance
instance_deregister                      Client.remove_instance
instance_report                          Client.report
instance_drain                           Client.drain
instance_undrain                         Client.undrain
resolver_open                            Client.resolver
resolver_wait                            Resolver.wait
resolver_status                          Resolver.status
resolver_problem                         Resolver.problem
resolver_list                            Resolver.instances
resolver_pick resolver_use_keys          Resolver.pick
resolver_breaker                         Resolver.breaker_state
resolver_close                           Resolver.close
services                                 Client.services
services_drain                           Client.mark_draining
services_remove                          Client.evict
services_brake                           Client.set_brake
retry_begin retry_next retry_wait        RetryPolicy.call
"""

# These never wait, so programs of both APIs take them from `synod`.
SHARED = """
version version_number                   library_version
error_name error_text error_hint         Error
cause_name                               Change.cause
health_name                              Instance.health
check_kind_name                          CheckResult.kind
check_source_name                        CheckResult.source
cancel_new cancel_use                    Cancel
cancel                                   Cancel.cancel
is_cancelled                             Cancel.cancelled
trace_use                                trace
snapshot_revision                        Snapshot.revision
snapshot_get                             Snapshot.get
snapshot_next                            Snapshot.nodes
snapshot_next_child                      Snapshot.list
pick_done                                Pick.done
retry_remaining_ms                       Attempt.remaining
"""

NOT_NEEDED = """
result_free owners_free status_free      results are copied into Python objects
members_free access_free                 results are copied into Python objects
instances_free services_free             results are copied into Python objects
cancel_free snapshot_free                the garbage collector frees the object
enter leave                              every call keeps its client valid while another thread closes it
fd dispatch                              synod.aio runs in the application's event loop
service_keep_drain                       `with` blocks and the exit handler call it for an exception
version_scopes keep_versions             operators manage the scopes with `synod versions`
forget_versions                          operators erase old values with `synod versions`
in_callback                              Python callbacks may make any call
hook_add hook_after hook_remove          recipes use state listeners, and Python's timers and context managers
"""


def rows(table):
    """Return (function, second column) for each function in TABLE."""
    columns = [re.split(r"  +", line) for line in table.strip().splitlines()]
    return [("synod_" + function, value) for functions, value in columns for function in functions.split()]


def declared_in(source):
    source = re.sub(r"/\*.*?\*/|^#[^\n]*", "", source, flags=re.DOTALL | re.MULTILINE)
    names = re.findall(r"\bSYNOD_API\b[^(;]*?(\w+)\s*\(", source)
    assert len(names) == source.count("SYNOD_API"), "a declaration has an unexpected form"
    return names


def is_public(module, dotted):
    """An attribute of instances counts if its class annotates it."""
    name, _, member = dotted.partition(".")
    owner = getattr(module, name, None)
    if owner is None or not member:
        return owner is not None
    return hasattr(owner, member) or any(member in inspect.get_annotations(base) for base in owner.__mro__)


def test_every_c_function_is_listed_once():
    declared = [name for header in HEADERS for name in declared_in(header.read_text())]
    listed = [function for table in (IN_BOTH_APIS, SHARED, NOT_NEEDED) for function, _ in rows(table)]
    missing = sorted(set(declared) - set(listed))
    assert not missing, f"bind {missing} and list them here, or list why Python needs none"
    assert sorted(listed) == sorted(declared)


@pytest.mark.parametrize("module, table", [(synod, IN_BOTH_APIS), (synod.aio, IN_BOTH_APIS), (synod, SHARED)],
                         ids=["blocking", "asyncio", "shared"])
def test_every_listed_name_exists(module, table):
    missing = [name for _, name in rows(table) if not is_public(module, name)]
    assert not missing, f"{module.__name__} lacks {missing}"
