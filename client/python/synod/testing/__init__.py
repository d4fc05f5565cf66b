"""Temporary ensembles for the tests of programs that use Synod.

    from synod.testing import Ensemble

    with Ensemble(3) as ensemble:
        client = ensemble.client()
        client.put("/config", "blue")
        ensemble.leader().kill()
        assert client.get("/config").data == b"blue"

The members are real synodd processes on free loopback ports.  The programs synodd and synod must be installed or
built: see Ensemble.  synod.testing.plugin has fixtures for pytest.
"""

from ._programs import EnsembleError
from .ensemble import Ensemble
from .member import Member

__all__ = ["Ensemble", "EnsembleError", "Member"]
