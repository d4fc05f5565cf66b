"""The tolerated differences of the agent, the catalog and health checks."""

import re

from compare import ABSENT, INDEX_FIELDS, content
from rules import rule
from server import objects

REGISTER = 'PUT /v1/agent/service/register {"body": {"Name": "web", "Port": 80, "Check": {"TTL": "1h"}%s}}'
WEB = REGISTER % ""


def reads_catalog(target):
    return target.startswith(("/v1/catalog/", "/v1/health/"))


def is_of_catalog(d):
    return reads_catalog(d.step.target) or bool(re.match(r"body/Results\[\d+\]/(Node|Service|Check)/", d.field))


def is_unchanged(d):
    """Synod has returned the same as for the last request."""
    return d.previous and content(d.previous[1].body) == content(d.synod_response.body)


@rule(WEB, "GET /v1/catalog/service/web", "PUT /v1/agent/check/pass/service:web", "GET /v1/catalog/service/web")
def record_indexes(d):
    if d.step.watch and d.field == "blocking":
        return reads_catalog(d.step.watch) and d.pair("blocking") == ("no change", "wakes")
    is_order = d.field.endswith(INDEX_FIELDS) and isinstance(d.synod, str) and d.synod != ABSENT
    return is_of_catalog(d) and (d.field == "index/body" and not d.synod.startswith("below") or is_order)


@rule(WEB, "GET /v1/health/checks/web", WEB.replace("web", "db"), "GET /v1/health/checks/web")
def catalog_index(d):
    """Synod's index never falls, and stays only if the result does."""
    if not reads_catalog(d.step.target):
        return False
    if d.field == "index/change":
        return d.synod == "above the last" or d.synod == "equal to the last" and is_unchanged(d)
    return d.pair("blocking") == ("waits", "returns at once") and (d.previous or d.step.block == "1") or \
        d.pair("blocking") == ("returns at once", "waits") and is_unchanged(d)


@rule(WEB, 'PUT /v1/agent/service/register {"body": {"Name": "web", "Tags": ["new"]}}', "GET /v1/agent/checks")
def check_tags(d):
    services = [entry for entry in objects(d.synod_response.body) if "Tags" in entry]
    return d.field.endswith("/ServiceTags") and isinstance(d.synod, list) and \
        (not services or any(service["Tags"] == d.synod for service in services))


@rule(WEB, "GET /v1/agent/service/web")
def content_hash(d):
    return d.field == "body/ContentHash" and re.fullmatch("[0-9a-f]{1,16}", d.synod)


@rule(WEB, "GET /v1/catalog/service/web")
def default_address(d):
    """Synod returns the address that a client of Consul would take from the node."""
    addresses = {entry.get("Address") for entry in objects(d.consul_response.body)}
    return is_of_catalog(d) and d.field.endswith(("/Address", "/ServiceAddress")) and d.consul == "" and \
        (d.synod in addresses or d.step.route == "txn")


@rule('PUT /v1/txn {"body": [{"Node": {"Verb": "set", "Node": {"Node": "ext1", "Address": "10.1.0.1"}}}, '
      '{"Service": {"Verb": "set", "Node": "ext1", "Service": {"Service": "web"}}}]}')
def txn_empty_values(d):
    return d.step.route == "txn" and is_of_catalog(d) and d.consul is None and d.synod in ([], {})


@rule("GET /v1/catalog/node/a")
def server_metadata(d):
    return d.field.endswith(("[consul]/Meta", "[consul]/Port"))


@rule(WEB, "PUT /v1/agent/service/maintenance/web?enable=true",
      WEB.replace("register", "register?replace-existing-checks=true"), "GET /v1/agent/checks?after-replacement")
def maintenance_stays(d):
    return "after-replacement" in d.step.query and d.field == "body[_service_maintenance:web]" and d.consul == ABSENT


@rule('PUT /v1/agent/service/register {"body": {"Name": "web", "Check": {"Args": ["true"], "Interval": "10s"}}}')
def script_checks(d):
    return d.pair("status") == (500, 400) and d.consul_response.body.startswith("Scripts are disabled")


@rule("GET /v1/catalog/nodes")
def member_id(d):
    return d.field.endswith("/ID") and (d.consul, d.synod) == ("${node}", "")


@rule(WEB, "GET /v1/health/service/web?tag=")
def empty_tag(d):
    return d.step.query.get("tag") == "" and re.fullmatch(r"body\[[^]]*\]", d.field) and d.consul == ABSENT


@rule(WEB, "GET /v1/agent/health/service/id/web")
def agent_health_checks(d):
    return d.step.route == "agent/health/service" and "/Checks[" in d.field and \
        re.search(r"/(Type|ServiceTags|Definition/\w+)$", d.field) and d.consul in ("", "0s", None, False)


@rule(REGISTER % ', "Unknown": null')
def lenient_registration(d):
    is_accepted = d.synod == 200 or re.fullmatch('ServiceID ".*" does not exist', str(d.synod_response.body))
    return d.step.route.endswith("/register") and d.field == "status" and d.consul == 400 and is_accepted and re.search(
        "unknown field|Couldn't load metadata pair|Missing check name|TTL must be > 0",
        d.consul_response.body)


@rule('PUT /v1/agent/service/register {"body": {"Name": "web", "Port": 70000}}')
def port_range(d):
    return d.pair("status") == (200, 400) and not 0 <= d.step.body.get("Port", 0) <= 65535


@rule('PUT /v1/agent/service/register {"body": {"Name": "web", "Check": {"TCP": "127.0.0.1:${port:open}", '
      '"Interval": "1s"}}}', 'GET /v1/health/checks/web {"until": [{"Status": "passing"}]}')
def probe_output(d):
    return d.field.endswith("/Output") and d.synod and \
        re.match('HTTP (GET|POST) |TCP connect |dial tcp |Get "?http|TTL expired', d.consul)


@rule(WEB, *(f'PUT /v1/agent/service/register {{"body": {{"Name": "web", "ID": "{name}"}}}}' for name in "xy"),
      "GET /v1/health/service/web?passing")
def passing_order(d):
    return "passing" in d.step.query and d.field == "body/(order)" and d.synod == sorted(d.synod, key=str.lower)


@rule("GET /v1/health/state/any?filter=ServiceID%20is%20empty")
def filter_empty_string(d):
    return d.pair("status") == (500, 200) and re.search('match operator "Is (Not )?Empty', d.consul_response.body)


@rule(WEB, "GET /v1/catalog/services?filter=ServicePort%20==%2081")
def filter_services(d):
    return d.step.route == "catalog/services" and "filter" in d.step.query and d.synod == ABSENT and "[" in d.field


@rule("GET /v1/catalog/datacenters?stale&consistent")
def datacenters_options(d):
    return d.step.route == "catalog/datacenters" and d.step.query and d.pair("status") == (400, 200)
