"""The asyncio client, which combines the methods of all subjects."""

from .admin import AdminMixin
from .caches import CachesMixin
from .elections import ElectionsMixin
from .instances import InstancesMixin
from .leases import LeasesMixin
from .locks import LocksMixin
from .nodes import NodesMixin
from .recipes import RecipesMixin
from .registration import RegistrationMixin
from .resolver import ResolverMixin
from .services import ServicesMixin
from .transactions import TransactionsMixin
from .versions import VersionsMixin
from .watches import WatchesMixin

__all__ = ["Client"]


class Client(
    AdminMixin,
    CachesMixin,
    ElectionsMixin,
    InstancesMixin,
    LeasesMixin,
    LocksMixin,
    NodesMixin,
    RecipesMixin,
    RegistrationMixin,
    ResolverMixin,
    ServicesMixin,
    TransactionsMixin,
    VersionsMixin,
    WatchesMixin,
):
    """A connection to an ensemble, with its session.  Close it, or use it in an `async with` block.

    It has the arguments and methods of synod.Client.  It belongs to the event loop in which it is created or first
    used, and its callbacks run there.  A callback may be a coroutine function: the next event of the same object then
    waits until it has finished.
    """
