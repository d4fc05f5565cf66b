"""The intended differences from the latest release.  Remove the rules when this tree becomes that release.

A rule returns true only if it explains the whole difference between two responses.
"""
import json
import re
from typing import Any, Callable, NamedTuple


class Difference(NamedTuple):
    request: str
    old: str
    new: str
    earlier: dict[str, str]  # the release's latest response to each request


def instances_in(output: str) -> list[dict[str, Any]]:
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
    old, new, states = instances_in(difference.old), instances_in(difference.new), words[2].split(",")
    permitted = [instance for instance in instances_in(difference.earlier[f"synod resolve {words[1]} --all --json"])
                 if instance in old or (instance in new and {instance["state"], shown_state(instance)} & {*states})]
    return new == permitted != old and difference.new.endswith("]\nexit code 0")


def undrain_names_host_drain(difference: Difference) -> bool:
    warning = r"synod: \S+: host \S+ is drained, so lookups still omit the instance\n  [^\n]*`synod host undrain.*\n"
    return difference.request.startswith("synod service undrain ") and \
        re.sub(warning, "", difference.new) == difference.old


def dead_host_does_not_call_draining_instances_silent(difference: Difference) -> bool:
    return difference.request.startswith(("synod host ", "GET /v1/hosts")) and \
        difference.new.replace("its instances do not respond", "its instances are silent") == difference.old


def doctor_agrees_with_services(difference: Difference) -> bool:
    """Its notes on a service have the numbers and the word "keeping" of the release's `synod services`."""
    if difference.request != "synod doctor":
        return False
    table = [line.split() for line in difference.earlier["synod services"].splitlines()[:-1]]
    services = {row[0]: dict(zip(table[0], row)) for row in table[1:]}

    def agrees(note: dict[str, Any]) -> bool:
        row = services[note["subject"]]
        if note["check"] == "drain":
            return re.findall(r"\d+", note["found"]) == [row["DRAINING"], row["INSTANCES"]]
        return (note["check"] == "kept") == row["BRAKE"].endswith(",keeping")

    old, new = ([json.loads(line) for line in text.splitlines()] for text in (difference.old, difference.new))
    return all(agrees(note) for note in new if note["subject"] in services) and \
        [note for note in new if note["subject"] not in services] == \
        [note for note in old if note["subject"] not in services]


RULES: list[Callable[[Difference], bool]] = [
    health_filter_matches_shown_state, undrain_names_host_drain, dead_host_does_not_call_draining_instances_silent,
    doctor_agrees_with_services]
