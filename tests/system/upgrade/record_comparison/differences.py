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


def hosts_with_only_a_record_are_unknown(difference: Difference) -> bool:
    """Such a host also moves up in the list of the REST API."""
    reason = "it has no agent and no instances"

    def rows(text: str) -> list[str]:
        text = re.sub(rf"unknown( +0  ){reason}", r"passing\1-", text)
        text = re.sub(rf'"unknown"(,"dead":false,"reason":)"{reason}"', r'"passing"\1""', text)
        return sorted(re.split(r',?(?=\{"host":)|\]\}$', text))

    return reason in difference.new and rows(difference.new) == rows(difference.old)


def curator_omits_suspects(difference: Difference) -> bool:
    """Only the names of suspects are known here.  A changed record loses its white space."""
    olds, news = (re.split(r"(?m)^(?=/services/)", text) for text in (difference.old, difference.new))
    return difference.request == "zookeeper" and len(olds) == len(news) and all(
        old == new or '"enabled":false' in new and re.match(r"/services/\w+/(i|plain)\d ", new) is not None
        for old, new in zip(olds, news))


def instances_say_whether_lookups_return_them(difference: Difference) -> bool:
    """The new column replaces the lines about silent instances at the end of `synod service show`."""
    added = r',"lookup":"\w+"|,"lookup_counts":\{.*?\}|,"hidden":\[\]|,"lost":\w+|synod: .*: the service is lost.*\n'
    old, new = difference.old, re.sub(added, "", difference.new)
    if difference.request == "synod services":
        new = re.sub(r"(?m) +(RETURNED|\d+)$(?<!exit code \d)", "", new)
    elif re.fullmatch(r"synod service show \S+", difference.request):
        old = re.sub(r"(?m)^lookups (omit|return) the silent instances.*\n(  except .*\n)*", "", old)
        new = re.sub(r"  \w+(?=  [-1]  0  )|  LOOKUP(?=  OWNER)", "", new)
    return old == new or hosts_with_only_a_record_are_unknown(difference._replace(new=new))


def an_undrain_warns_of_what_stays_out_of_service(difference: Difference) -> bool:
    warning = r"(?m)^synod: .*: (it has a drain of its own|its session had expired), so .*\n"
    return " undrain " in difference.request and re.sub(warning, "", difference.new) == difference.old


RULES: list[Callable[[Difference], bool]] = [
    hosts_with_only_a_record_are_unknown, curator_omits_suspects, instances_say_whether_lookups_return_them,
    an_undrain_warns_of_what_stays_out_of_service]
