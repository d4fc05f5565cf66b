"""The intended differences from the latest release.  Remove the rules when this tree becomes that release.

A rule returns true only if it explains the whole difference between two responses.
"""
import re
from typing import Callable, NamedTuple


class Difference(NamedTuple):
    request: str
    old: str
    new: str
    earlier: dict[str, str]  # the release's latest response to each request


def shorter_hint_of_bad_paths(difference: Difference) -> bool:
    return difference.new == difference.old.replace(
        " (1024 bytes and 32 components of 255 bytes until every member runs 0.3.0)", "")


def kept_instances_are_marked(difference: Difference) -> bool:
    def unmarked(text: str) -> str:
        text = re.sub(r'(?m),"keeping":(true|false)|"__meta_synod_kept":"true",|^.*instances are kept in case.*\n', "",
                      text)
        return re.sub(r'"Output":"(?:[^"\\]|\\.)*"', "", text) if "kept by mass-expiry" in difference.new else text

    return unmarked(difference.new) == unmarked(difference.old)


def curator_omits_critical_and_starting_instances(difference: Difference) -> bool:
    """A changed record loses its white space, so only its state is compared."""
    olds, news = (re.split(r"(?m)^(?=/services/)", text) for text in (difference.old, difference.new))
    return difference.request == "zookeeper" and len(olds) == len(news) and all(
        old == new or '"enabled":false' in new and all(
            re.search(r'"state"\s*:\s*"(critical|starting)"', text) for text in (old, new))
        for old, new in zip(olds, news))


def host_drains_name_their_nodes(difference: Difference) -> bool:
    return "/v1/host-drains/" in difference.request and difference.old == re.sub(
        r',"hosts":\[[^]]*\]', "", difference.new)


def hosts_with_only_failed_checks_are_unknown(difference: Difference) -> bool:
    """Such a host also moves up in the list of the REST API."""
    def rows(text: str) -> list[str]:
        text = re.sub(r"unknown( +\d+  )its instances fail their checks", r"passing\1-", text)
        text = re.sub(r'"unknown"(,"dead":false,"reason":)"its instances fail their checks"', r'"passing"\1""', text)
        return sorted(re.split(r',?(?=\{"host":)|\]\}$', text))

    return "unknown" in difference.new and rows(difference.new) == rows(difference.old)


def a_sync_names_the_ensemble(difference: Difference) -> bool:
    return difference.request == "PUT /v1/agent/sync" and \
        re.sub(r'"Ensemble":"[\w-]+",', "", difference.new) == difference.old


def a_node_has_one_serf_health(difference: Difference) -> bool:
    row = re.compile(r'\{"Node":"([^"]*)","CheckID":"serfHealth",.*?"ModifyIndex":0\},?')
    nodes = row.findall(difference.new)
    old, new = (row.sub("", text).replace(",]", "]") for text in (difference.old, difference.new))
    return difference.request.startswith(("GET /v1/health/state/", "GET /v1/health/node/")) and \
        len(nodes) == len(set(nodes)) and set(nodes) <= set(row.findall(difference.old)) and \
        (old == new or kept_instances_are_marked(difference._replace(old=old, new=new)))


def ended_host_drains_are_not_shown(difference: Difference) -> bool:
    old = difference.old
    if difference.request.startswith("synod service undrain"):
        old = re.sub(r"(?m)^synod: .* is drained, so lookups still omit the instance\n.*\n", "", old)
    elif difference.request.startswith("synod service show"):
        for row, name in re.findall(r"(?m)^((\S+)  _host  .*\n)", old):
            if row not in difference.new and re.search(rf"(?m)^{re.escape(name)}  \S+  draining", old):
                old = old.replace(row, "")
    return old != difference.old and kept_instances_are_marked(difference._replace(old=old))


def the_host_of_a_reachable_member_is_not_dead(difference: Difference) -> bool:
    """Its checks decide its state instead, and a search for dead hosts omits it."""
    def rows(text: str, state: str) -> list[str]:
        text = re.sub(r" +", " ", text)
        text = re.sub(rf"(?m)^(a \S+ ){state}( \d+ ).*", r"\1\2", text)
        text = re.sub(rf'("host":"a",[^{{}}]*"state":)"{state}","dead":\w+,"reason":"[^"]*"', r"\1", text)
        return sorted(filter(None, re.split(r',?(?=\{"host":)|\]\}$', text)))

    old = rows(difference.old, "dead")
    if difference.request == "GET /v1/hosts?search=dead":
        old = [re.sub(r'(?<="matching":)\d+', lambda count: str(int(count[0]) - 1), row)
               for row in old if not row.startswith('{"host":"a",')]
    return difference.request.startswith(("GET /v1/hosts", "synod host list")) and \
        rows(difference.new, "(?:passing|warning|critical)") == old


def the_inventory_has_more_fields(difference: Difference) -> bool:
    string = r'"(?:[^"\\]|\\.)*"'
    added = (r'"found":\{"counts":\{[^}]*\},"silent_counts":\{[^}]*\}\},', r',"empty":(?:true|false)',
             rf'"failing":\d+,"empty_services":\[(?:{string},?)*\],',
             rf',"matching":\d+,"match":\{{.*?"service":{string}\}}(?=\}}[,\]])')
    return difference.request.startswith("GET /v1/inventory") and \
        re.sub("|".join(added), "", difference.new) == difference.old


RULES: list[Callable[[Difference], bool]] = [
    shorter_hint_of_bad_paths,
    host_drains_name_their_nodes,
    hosts_with_only_failed_checks_are_unknown,
    kept_instances_are_marked,
    curator_omits_critical_and_starting_instances,
    a_sync_names_the_ensemble,
    a_node_has_one_serf_health,
    ended_host_drains_are_not_shown,
    the_host_of_a_reachable_member_is_not_dead,
    the_inventory_has_more_fields,
]
