"""Administration of services."""

import struct
from ctypes import c_char_p, c_uint
from typing import Callable, NamedTuple, Optional

from ._arguments import Text, integer, text, timeout_ms
from ._blocking import BlockingBase
from ._decoding import Reader
from ._handle import Request
from ._library import constructor
from .instances import HEALTH

__all__ = ["ServiceSummary"]

_NUMBERS = struct.Struct("=8QBI")

_list = constructor("services", c_uint)
_drain = constructor("services_drain", c_char_p, c_char_p)
_remove = constructor("services_remove", c_char_p, c_char_p)
_brake = constructor("services_brake", c_char_p, c_uint)


class ServiceSummary(NamedTuple):
    """A service with the counts of its instances."""
    name: str
    instances: int
    health: "dict[str, int]"  # by "passing", "warning" and so on; without suspects and malformed records
    suspects: int
    malformed: int
    brake_holds: bool  # mass-expiry protection is active
    brake: int  # its threshold, in percent


def _read_summary(reader: Reader) -> ServiceSummary:
    name = reader.text()
    instances, *health, suspects, malformed, brake_holds, brake = reader.numbers(_NUMBERS)
    return ServiceSummary(name, instances, dict(zip(HEALTH, health)), suspects, malformed, bool(brake_holds), brake)


def services_request(timeout: Optional[float]) -> Request["list[ServiceSummary]"]:
    return Request(_list, (timeout_ms(timeout),), "/services",
                   lambda record: [_read_summary(record) for _ in range(record.u32())])


def _instance_request(create: Callable[..., int], service: Text, id: Text) -> Request[None]:
    names = (text(service, "service"), text(id, "id"))
    return Request(create, names, b"/".join(names), lambda _: None)


def mark_draining_request(service: Text, id: Text) -> Request[None]:
    return _instance_request(_drain, service, id)


def evict_request(service: Text, id: Text) -> Request[None]:
    return _instance_request(_remove, service, id)


def brake_request(service: Text, percent: Optional[int]) -> Request[None]:
    number = 0 if percent is None else integer(percent, "percent", 1, 100)
    return Request(_brake, (text(service, "service"), number), service, lambda _: None)


class ServicesMixin(BlockingBase):
    """The methods of Client for the administration of services."""

    def services(self, timeout: Optional[float] = None) -> "list[ServiceSummary]":
        """Return all services, by name."""
        return self._run_request(services_request(timeout))

    def mark_draining(self, service: Text, id: Text) -> None:
        """Set any instance to draining, like `synod service drain`; its program is notified.  Raises NotFound.

        drain() also records a reason."""
        self._run_request(mark_draining_request(service, id))

    def evict(self, service: Text, id: Text) -> None:
        """Delete any instance, also a suspect or a malformed record; its program is notified.  Raises NotFound.

        Unlike remove_instance(), it needs no permission to read."""
        self._run_request(evict_request(service, id))

    def set_brake(self, service: Text, percent: Optional[int]) -> None:
        """Set the mass-expiry threshold of a service, which is created if necessary.  100 disables the protection.

        Above a threshold set here, lookups return kept instances beside healthy ones.  None restores the default."""
        self._run_request(brake_request(service, percent))
