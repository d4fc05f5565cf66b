"""The intended differences from the latest release.  Remove the rules when this tree becomes that release.

A rule returns true only if it explains the whole difference between two responses.
"""
import json
import re
from typing import Any, Callable, NamedTuple

DRAIN_ADVICE = "`synod service show` lists them, and `synod service undrain` ends a drain"


class Difference(NamedTuple):
    request: str
    old: str
    new: str
    earlier: dict[str, str]  # the release's latest response to each request


def json_in(output: str) -> Any:
    return json.JSONDecoder().raw_decode(output)[0]


def shown_state(instance: dict[str, Any]) -> str:
    checks = instance["checks"]
    if any(check["id"] == "_host" and re.fullmatch(r"host \S+ is drained", check["output"]) for check in checks):
        return "draining"
    is_kept = instance["state"] in ("passing", "warning") and any(check["protected"] for check in checks)
    return "critical" if is_kept else instance["state"]


def health_filter_matches_shown_state(difference: Difference) -> bool:
    """`resolve --health` also lists the instances that its table shows in one of those states."""
    if not (words := re.fullmatch(r"synod resolve (\S+) --health (\S+) --json", difference.request)):
        return False
    old, new, states = json_in(difference.old), json_in(difference.new), words[2].split(",")
    permitted = [instance for instance in json_in(difference.earlier[f"synod resolve {words[1]} --all --json"])
                 if instance in old or (instance in new and instance["state"] != shown_state(instance) in states)]
    return new == permitted != old and difference.new.endswith("]\nexit code 0")


def undrain_names_host_drain(difference: Difference) -> bool:
    warning = r"synod: \S+: host \S+ is drained, so lookups still omit the instance\n  [^\n]*`synod host undrain.*\n"
    return difference.request.startswith("synod service undrain ") and \
        re.sub(warning, "", difference.new) == difference.old


def dead_host_does_not_call_draining_instances_silent(difference: Difference) -> bool:
    if not difference.request.startswith(("synod host list", "GET /v1/hosts")):
        return False
    hosts = json.loads(difference.earlier["GET /v1/hosts"].removeprefix("200 "))["hosts"]
    names = [host["host"] for host in hosts if host["counts"]["draining"] + host["counts"]["malformed"] > 0]
    olds, news = (re.split(r'\n|\{"host":"', text) for text in (difference.old, difference.new))
    return len(olds) == len(news) and all(
        new == old or (re.split('[" ]', old)[0] in names and
                       new == old.replace("its instances are silent", "its instances do not respond"))
        for old, new in zip(olds, news))


def doctor_agrees_with_services(difference: Difference) -> bool:
    """Its notes on a service have the numbers and the word "keeping" of the release's `synod services`."""
    if difference.request != "synod doctor":
        return False
    table = [line.split() for line in difference.earlier["synod services"].splitlines()[:-1]]
    services = {row[0]: dict(zip(table[0], row)) for row in table[1:] if row[1] != "0"}
    old, new = ([json.loads(line) for line in text.splitlines()] for text in (difference.old, difference.new))
    expected = [note for note in old if note["subject"] not in services]
    for name, row in services.items():
        instances = json_in(difference.earlier[f"synod service show {name} --json"])["instances"]
        if drained := sum(instance["state"] == "draining" and not instance["suspect"] for instance in instances):
            hosts = ", including those on drained hosts" if int(row["DRAINING"]) > drained else ""
            expected.append({"subject": name, "check": "drain", "fine": True, "next": None, "advice": DRAIN_ADVICE,
                             "found": f"instances are draining: {row['DRAINING']} of {row['INSTANCES']}{hosts}"})
        expected += [note | {"check": "kept" if row["BRAKE"].endswith(",keeping") else "silent"}
                     for note in old if (note["subject"], note["check"]) == (name, "kept")]
    return new == expected


RULES: list[Callable[[Difference], bool]] = [
    health_filter_matches_shown_state, undrain_names_host_drain, dead_host_does_not_call_draining_instances_silent,
    doctor_agrees_with_services]
