"""Administration of services with asyncio."""

from typing import Optional

from .._arguments import Text
from ..services import ServiceSummary, brake_request, evict_request, mark_draining_request, services_request
from ._base import AsyncBase


class ServicesMixin(AsyncBase):
    """The methods of Client for the administration of services."""

    async def services(self, timeout: Optional[float] = None) -> "list[ServiceSummary]":
        """Return all services, by name."""
        return await self._run_request(services_request(timeout))

    async def mark_draining(self, service: Text, id: Text) -> None:
        """Set any instance to draining, like `synod service drain`; its program is notified.  Raises NotFound.

        drain() also records a reason."""
        await self._run_request(mark_draining_request(service, id))

    async def evict(self, service: Text, id: Text) -> None:
        """Delete any instance, also a suspect or a malformed record; its program is notified.  Raises NotFound.

        Unlike remove_instance(), it needs no permission to read."""
        await self._run_request(evict_request(service, id))

    async def set_brake(self, service: Text, percent: Optional[int]) -> None:
        """Set the mass-expiry threshold of a service, which is created if necessary.  100 disables the protection.

        Above a threshold set here, lookups return kept instances beside healthy ones.  None restores the default."""
        await self._run_request(brake_request(service, percent))
