"""The tolerated differences of client hosts."""

import re

from agents import HOST_NODES
from compare import ABSENT, Difference
from rules import RPC_ERROR, rule

WEB = 'PUT /v1/agent/service/register {"body": {"Name": "web", "Port": 80}, "host": 1}'


@rule(WEB, "GET /v1/health/service/web")
def host_serf_health(d: Difference) -> bool:
    return d.synod == ABSENT and any(d.field.endswith(f"[{node} serfHealth]") for node in HOST_NODES)


@rule('GET /v1/catalog/nodes {"host": 1}')
def idle_host(d: Difference) -> bool:
    def is_missing(node: str) -> bool:
        if d.step.method == "DNS":
            reverse = ".".join(reversed(node.split(".")))
            return d.field == "status" and d.step.path.lower().startswith((node + ".node.", reverse + ".in-addr."))
        if d.step.route in ("catalog/node", "catalog/node-services"):
            return d.step.path.endswith(node) and d.field in ("body", "body/Node", "body/Services") and not d.synod
        return d.field == f"body[{node}]" and d.synod == ABSENT

    return any(is_missing(node) and d.reference.is_idle(node) for node in HOST_NODES)


@rule('PUT /v1/session/create {"host": 1, "save": "s"}', "GET /v1/session/list")
def unwatched_session(d: Difference) -> bool:
    match = re.fullmatch(r"body\[(.*)\]/(Node)?Checks", d.field)
    return bool(match) and (d.synod or []) == [check for check in d.consul or () if check != "serfHealth"] and any(
        entry["ID"] == match[1] and entry["Node"] in HOST_NODES for entry in d.consul_response.body)


@rule('PUT /v1/session/create {"body": {"Checks": ["missing"]}, "host": 1}')
def rpc_error(d: Difference) -> bool:
    return d.field == "body" and d.consul == f"{RPC_ERROR}{d.synod}"


@rule(WEB, 'PUT /v1/agent/service/deregister/web {"host": 2}')
def id_of_other_host(d: Difference) -> bool:
    match = re.fullmatch(r"/v1/agent/(service|check)/deregister/(.*)", d.step.path)
    return bool(match) and d.pair("status") == (200, 404) and d.reference.is_registered(match[1], match[2])
