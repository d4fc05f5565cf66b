"""The tolerated differences of DNS responses."""

import re

from dnslib import RCODE

from compare import ABSENT, Difference
from hosts import ENSEMBLE_HOST
from rules import rule
from rules_hosts import WEB

SHARED_ADDRESS = 'PUT /v1/agent/service/register {"body": {"Name": "web", "Address": "10.0.0.1"}, "host": %d}'


def asked(d: Difference) -> str:
    """Return the record type, or nothing for an HTTP request."""
    return d.step.query["type"] if d.step.method == "DNS" else ""


def has_name(d: Difference, pattern: str) -> bool:
    return bool(asked(d) and re.search(pattern, d.step.path, re.I))


@rule(WEB, "DNS web.service.consul?type=SRV")
def dns_targets(d: Difference) -> bool:
    """The field's path contains the address, so both names resolve to the same one."""
    return bool(asked(d)) and d.field.endswith("]/Target") and all(
        name.lower().endswith((".addr.consul.", "ns.consul.")) or name in d.consul for name in d.synod)


@rule(WEB, "DNS none.web.service.consul?type=A", "DNS service.consul?type=A")
def dns_no_data(d: Difference) -> bool:
    return d.pair("status") == (RCODE.NXDOMAIN, RCODE.NOERROR) and not d.synod_response.body and \
        not has_name(d, r"missing|\.node\.")


@rule(*(SHARED_ADDRESS % host for host in (1, 2)), "DNS web.service.consul?type=SRV")
def dns_duplicates(d: Difference) -> bool:
    return d.field == "header/duplicates" and d.synod == 0


@rule('PUT /v1/agent/service/register {"body": {"Name": "web", "Address": "10.0.0.1:80"}, "host": 1}',
      "DNS web.service.consul?type=A")
def dns_address_text(d: Difference) -> bool:
    return d.field == "body/CNAME" and d.synod == ABSENT and all(":" in record for record in d.consul)


@rule("DNS other.test?type=A")
def dns_failure(d: Difference) -> bool:
    return d.pair("status") == (RCODE.SERVFAIL, RCODE.NXDOMAIN if has_name(d, r"\.consul$") else RCODE.REFUSED)


@rule("DNS 0a000001.addr.consul?type=AAAA")
def dns_other_types(d: Difference) -> bool:
    if asked(d) in ("NS", "SOA"):
        return has_name(d, r"\.consul$") and set(d.synod_response.body) <= {"CNAME"}
    wanted = "CNAME" if asked(d) == "ANY" and "CNAME" in d.consul_response.body else asked(d)
    return wanted not in ("", "ANY") and d.field in {"body/A", "body/AAAA", "body/TXT"} - {"body/" + wanted} and \
        d.synod == ABSENT


@rule(WEB, 'PUT /v1/agent/service/register {"body": {"Name": "web", "Address": "db.test"}}',
      "DNS web.service.consul?type=MX")
def dns_mixed_service(d: Difference) -> bool:
    """The generated service `alias` has only a host name."""
    return asked(d) in ("A", "AAAA", "CNAME", "MX") and d.synod == ABSENT and "CNAME" in d.consul_response.body and \
        not d.synod_response.body and not has_name(d, r"alias|\.node\.")


@rule(WEB, "DNS web.service.consul?type=TXT")
def dns_instance_records(d: Difference) -> bool:
    if asked(d) not in ("TXT", "PTR", "ANY") or not has_name(d, r"\.service\."):
        return False
    return d.field in ("body/TXT", "body/PTR", "body/SRV") and d.consul == ABSENT or \
        d.field == "body/CNAME" and d.synod == ABSENT and bool(d.synod_response.body)


@rule(WEB, "DNS _web._udp.service.consul?type=SRV")
def dns_more_names(d: Difference) -> bool:
    is_short = has_name(d, "^_") and not has_name(d, r"\.service\.")
    return d.pair("status") == (RCODE.NXDOMAIN, RCODE.NOERROR) and (
        has_name(d, r"\._udp\.") or is_short and asked(d) != "SRV")


@rule("DNS nowhere.node.consul?type=MX")
def dns_unchecked_names(d: Difference) -> bool:
    is_missing = d.pair("status") == (RCODE.NOERROR, RCODE.NXDOMAIN)
    if not has_name(d, r"\.node\."):
        return is_missing and has_name(d, r"\.addr\.dc2\.")
    return asked(d) not in ("A", "AAAA", "ANY") and not d.consul_response.body and (
        is_missing or "CNAME" in d.synod_response.body)


@rule(WEB, "DNS 11.0.77.10.in-addr.arpa?type=PTR")
def dns_reverse(d: Difference) -> bool:
    if not has_name(d, r"\.arpa$"):
        return False
    if d.pair("status") == (RCODE.NOERROR, RCODE.REFUSED):
        return ".service." in d.consul_response.body["PTR"][0]
    return d.field == "body/PTR" and all(record.endswith(".instance.consul.") for record in d.synod)


@rule("DNS consul.service.consul?type=SRV")
def dns_servers(d: Difference) -> bool:
    if has_name(d, r"^_?consul\.") and d.field.startswith(f"body/SRV/[{ENSEMBLE_HOST} "):
        return ABSENT in (d.consul, d.synod)
    if has_name(d, r"^_?consul\.") and d.pair("status") == (RCODE.NXDOMAIN, RCODE.NOERROR):
        # The other two members remain while the first one's node is critical.
        return not has_name(d, r"\._(?!tcp)") and len(d.synod_response.body.get("SRV", ())) < 3
    return d.field == "body/NS" and d.consul == ABSENT


@rule("DNS a.node.consul?type=TXT")
def dns_segment(d: Difference) -> bool:
    return d.field == "body/TXT" and d.synod == ABSENT and all(
        record.endswith('"consul-network-segment="') for record in d.consul)
