"""Instances that outlive the client, with asyncio."""

from collections.abc import Iterable
from typing import Optional

from .._arguments import Text
from .._options import LeaseId
from ..instances import (Check, Metadata, add_request, drain_request, instance_structure, remove_request,
                         report_request, undrain_request)
from ._base import AsyncBase

__all__: "list[str]" = []


class InstancesMixin(AsyncBase):
    """The methods of Client for instances that outlive it."""

    async def add_instance(self, service: Text, id: Optional[Text], address: Text, port: int,
                           checks: Iterable[Check] = (), lease: Optional[LeaseId] = None, keep_checks: bool = False,
                           health: str = "passing", weight: int = 0, zone: Optional[Text] = None,
                           version: Optional[Text] = None, tags: Iterable[Text] = (),
                           metadata: Optional[Metadata] = None, timeout: Optional[float] = None, *,
                           brake: Optional[int] = None) -> None:
        """Register an instance with a list of Check, until remove_instance() or the end of LEASE.

        Adding it again keeps a drain and the status of each check; keep_checks also keeps the other checks.  BRAKE is
        the mass-expiry threshold, in percent, of a service that does not exist yet."""
        instance = instance_structure(id, address, port, health, weight, zone, version, tags, metadata)
        await self._run_request(add_request(service, instance, checks, lease, keep_checks, brake, timeout))

    async def remove_instance(self, service: Text, id: Text, timeout: Optional[float] = None) -> None:
        """Remove an instance and its checks.  Raises NotFound."""
        await self._run_request(remove_request(service, id, timeout))

    async def report(self, service: Text, id: Text, status: str = "passing", output: Optional[Text] = None,
                     check: Optional[Text] = None, timeout: Optional[float] = None) -> None:
        """Set the status of a TTL or external check.  CHECK is needed if the instance has several."""
        await self._run_request(report_request(service, id, status, output, check, timeout))

    async def drain(self, service: Text, id: Text, reason: Optional[Text] = None,
                    timeout: Optional[float] = None) -> None:
        """Set an instance to draining until undrain().  The processes of a register() instance are notified."""
        await self._run_request(drain_request(service, id, reason, timeout))

    async def undrain(self, service: Text, id: Text, timeout: Optional[float] = None) -> None:
        """End a drain.  Raises BadArgument for an instance of register() that is draining by itself."""
        await self._run_request(undrain_request(service, id, timeout))
