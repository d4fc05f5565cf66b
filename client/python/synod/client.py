"""The blocking client, which combines the methods of all subjects."""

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
    """A connection to an ensemble, with its session.  Close it, or use it in a `with` block.

    It connects in the background, and opens a session at the first write.

    endpoints        "HOST:PORT,..." or a list; default: $SYNOD_ENDPOINTS, the credentials file, or 127.0.0.1:7400
    session_timeout  1 to 3,600 seconds; default 10
    timeout          of a request that has none of its own; default 30 seconds
    on_state         called with a State at every state change
    user, password   or token: the login, unless a certificate or the environment provides it
    resume           another client's session_key(), to take its session over
    credentials      a file from `synod init` or `synod cert issue`; default: $SYNOD_CREDENTIALS; "": no TLS
    tls              a Tls with your own PEM files, instead of credentials
    access_key       the file access.key of a member's data directory, for full access at that member
    on_loss          called with a Change when a node of this session is deleted by a request or taken over
    site             prefer the members of this site; default: $SYNOD_SITE or the credentials file
    moves            where planned moves may lead: "off", "named" (the endpoints) or "any"; default: $SYNOD_MOVES
    client_name      what operators see for its session and leases; default: $SYNOD_CLIENT_NAME or PROGRAM[PID]@HOST
    """
