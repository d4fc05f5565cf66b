"""The tolerated differences of requests in general, keys, transactions and sessions."""

import re
from urllib.parse import unquote

from compare import ABSENT
from rules import RPC_ERROR, rule

CONTROL_CHARACTER = re.compile(r"[\x00-\x1f\x7f]")
QUERY_HEADERS = ("header/X-Consul-Index", "header/X-Consul-KnownLeader", "header/X-Consul-LastContact")


def is_listing(step):
    return step.route == "kv" and ("recurse" in step.query or "keys" in step.query)


def operations(step):
    return [operation.get("KV", {}) for operation in step.body] if isinstance(step.body, list) else []


def index_is_higher(d):
    """Synod's X-Consul-Index has moved on where Consul's has not."""
    return d.field.startswith("index/") and d.synod.startswith("above") or \
        d.pair("blocking") == ("waits", "returns at once")


@rule('PUT /v1/txn {"body": "["}')
def decode_error(d):
    prefixes = [str(text).removeprefix(RPC_ERROR).partition(": ")[0] for text in (d.consul, d.synod)]
    return d.field == "body" and prefixes[0] == prefixes[1] and re.fullmatch(
        "Request decode failed|Failed to parse body|Failed to create boolean expression evaluator|"
        "Session TTL '.*' invalid", prefixes[0])


@rule('PUT /v1/txn {"body": [{"KV": {"Verb": "set", "Key": "a"}}]}')
def extra_headers(d):
    return d.field in QUERY_HEADERS and d.consul in (ABSENT, None) and d.step.route == "txn"


@rule("GET /v1/health/service/web?dc=dc2")
def error_headers(d):
    return d.field in QUERY_HEADERS and d.synod in (ABSENT, None) and d.consul_response.status == 500


@rule('GET /v1/kv/a {"block": "99999999999"}')
def future_index(d):
    return d.step.block == "99999999999" and d.pair("blocking") == ("waits", "returns early")


@rule("GET /v1/kv/a?index=4.5e%2B15")
def rounded_index(d):
    return d.field == "status" and d.consul == 400 and "e+" in unquote(d.step.query.get("index", ""))


@rule("PUT /v1/kv/a%01")
def control_characters(d):
    if d.field == "blocking":
        return d.consul == "refused" and CONTROL_CHARACTER.search(unquote(d.step.watch))
    return d.consul_response.status == 400 and d.consul_response.body == "" and CONTROL_CHARACTER.search(d.step.path)


@rule('PUT /v1/kv/a {"body": "\\u0000"}', "GET /v1/kv/a?raw")
def raw_content_type(d):
    is_text = "raw" in d.step.query or d.step.query.get("format") == "text"
    return is_text and d.field == "header/Content-Type" and d.synod == "text/plain"


@rule("PUT /v1/kv/a/b", "GET /v1/kv/a/missing", 'PUT /v1/session/create {"save": "s"}', "GET /v1/kv/a/missing")
def missing_key_index(d):
    was_missing = d.step.route == "kv" and d.previous and all(
        response.status == 404 or response.body == [] for response in (d.previous[0], d.consul_response))
    return was_missing and (d.field == "index/change" and d.synod != "below the last" or
                            d.field == "blocking" and {d.consul, d.synod} == {"waits", "returns at once"})


@rule("PUT /v1/kv/app", "PUT /v1/kv/b", "DELETE /v1/kv/b", "GET /v1/kv/ap?recurse")
def partial_prefix_index(d):
    return is_listing(d.step) and not d.step.path.endswith("/") and index_is_higher(d)


@rule("PUT /v1/kv/a", "GET /v1/kv/a", 'PUT /v1/txn {"body": [{"KV": {"Verb": "set", "Key": "a"}}]}')
def txn_unchanged_index(d):
    return d.step.route == "txn" and d.field.endswith("/KV/ModifyIndex") and str(d.consul).startswith("above") and \
        any(operation.get("Verb", "set") in ("set", "cas", "lock") for operation in operations(d.step))


@rule('PUT /v1/txn {"body": [{"KV": {"Verb": "get-or-empty", "Key": "a"}}]}')
def txn_get_or_empty(d):
    return [operation.get("Verb") for operation in operations(d.step)] == ["get-or-empty"] and \
        d.pair("status") == (409, 200)


@rule('PUT /v1/txn {"body": [{"KV": {"Verb": "check-not-exists", "Key": "a"}}, '
      '{"Node": {"Verb": "set", "Node": {"Node": "ext1", "Address": "10.1.0.1"}}}]}')
def txn_catalog(d):
    return d.pair("status") == (200, 409) and "can only set and delete keys" in str(d.synod_response.body)


@rule("PUT /v1/kv/app/old", "DELETE /v1/kv/app/old", "PUT /v1/kv/app/a",
      'DELETE /v1/kv/ap?recurse {"watch": "/v1/kv/app/?keys"}')
def missed_change(d):
    """Consul's own result has changed, but its index has not risen."""
    has_changed = d.previous and d.previous[0].body != d.consul_response.body
    return d.pair("blocking") == ("misses a change", "wakes") or has_changed and d.field != "index/body" and \
        index_is_higher(d) or d.field == "index/change" and d.consul == "below the last"


@rule("PUT /v1/kv/a?acquire=nonsense")
def malformed_session(d):
    return "UUID must be 36 characters" in str(d.consul_response.body)


@rule('PUT /v1/session/create {"body": {"LockDelay": "-1s"}, "save": "s"}', "GET /v1/session/list")
def negative_lock_delay(d):
    return d.field.endswith("/LockDelay") and d.synod == 0 and isinstance(d.consul, int) and d.consul < 0
