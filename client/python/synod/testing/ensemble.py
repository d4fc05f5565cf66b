"""A temporary ensemble of real members."""

from __future__ import annotations

import json
import os
import string
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, TypeVar

from .. import Client
from ._programs import EnsembleError, StrPath, clean_environment, find_synod, find_synodd
from ._sandbox import Sandbox
from .member import Member

if TYPE_CHECKING:
    from .. import aio

_T = TypeVar("_T")

_NAMES = string.ascii_lowercase
_GATEWAYS = ("http", "dns", "zookeeper")
_START_ATTEMPTS = 5
_LOG_LINES = 25
_PORT_IS_TAKEN = "in use"  # in the log of a member that cannot listen
_SMALL_FILES: dict[str, str | int] = {"space_reserve_bytes": 0, "segment_bytes": "4M"}
_OWN_SETTINGS = {"name", "data", "peers", "clients", "listen", "join", "token", "log_file"}

_open_ensembles: list[Ensemble] = []  # the pytest plugin reports their logs


class Ensemble:
    """An ensemble on loopback that exists between start() and close(), or within a `with` block.

    size      the number of voters, which are named "a", "b", ...
    learners  the number of further members without a vote
    secure    use TLS and access control; clients are the user "admin" unless they name other credentials
    gateways  any of "http", "dns" and "zookeeper"; Member.gateways has their addresses
    settings  more settings for every member, as in synod.conf(5), such as {"history_changes": 1000}
    synodd    the server's path; by default $SYNODD, or the first in PATH, in an sbin directory or beside libsynod
    timeout   seconds that a method may wait for the members before it raises EnsembleError

    It reads no configuration file and no SYNOD_* variable.  The members end and their files are removed even if this
    process is killed.  If a `with` block raises an exception, the end of each member's log goes to standard error.
    """

    def __init__(self, size: int = 1, *, learners: int = 0, secure: bool = False, gateways: Iterable[str] = (),
                 settings: Mapping[str, str | int | bool] | None = None, synodd: StrPath | None = None,
                 timeout: float = 60) -> None:
        _check_counts(size, learners)
        if not timeout > 0:
            raise ValueError(f"timeout must be positive, not {timeout}")
        self._size = size
        self._learners = learners
        self._gateways = _checked_gateways(gateways)
        self._settings = _checked_settings(settings or {})
        self._sandbox: Sandbox | None = None
        self._clients: set[Client] = set()
        self.secure = secure
        self.timeout = timeout
        self.members: list[Member] = []
        self.synodd = find_synodd(synodd)
        self.synod = find_synod(self.synodd)

    def __repr__(self) -> str:
        return f"<Ensemble of {self.members}>"

    def __enter__(self) -> Ensemble:
        return self.start()

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self.close()
        if kind is not None and issubclass(kind, Exception):
            print(self.logs(), file=sys.stderr)

    def __getitem__(self, name: str) -> Member:
        """Return the member called NAME."""
        return {member.name: member for member in self.members}[name]

    def start(self) -> Ensemble:
        """Start the members with empty data, wait until they are ready, and return this ensemble.

        Does nothing if it is already started."""
        attempts = 0
        while self._sandbox is None:
            attempts += 1
            try:
                self._start_members()
            except BaseException as error:
                is_port_taken = isinstance(error, EnsembleError) and any(map(_lost_its_port, self.members))
                self.close()
                if not is_port_taken or attempts == _START_ATTEMPTS:
                    raise
        return self

    def close(self) -> None:
        """Close the clients from client(), kill the members and remove their files."""
        sandbox = self._sandbox
        if sandbox is None:
            return
        self._sandbox = None
        _open_ensembles.remove(self)
        try:
            for client in list(self._clients):
                client.close()
            sandbox.kill_all()
            for member in self.members:
                member._keep_log()
        finally:
            sandbox.close()

    @property
    def directory(self) -> str:
        """The temporary directory with the members' data, logs and certificates."""
        return self._require_open().directory

    @property
    def endpoints(self) -> str:
        """The client addresses of all members, separated by commas."""
        self._require_open()
        return ",".join(member.endpoint for member in self.members)

    @property
    def credentials(self) -> str:
        """The administrator's credentials file, or "" if the ensemble is not secure."""
        return self._pki("admin", "credentials") if self.secure else ""

    @property
    def authority(self) -> str:
        """The file with the CA certificate that verifies the members, or "" if the ensemble is not secure."""
        return self._pki("authority", "members.crt") if self.secure else ""

    def client(self, **options: Any) -> Client:
        """Open a client with these arguments of synod.Client.  It stays open until it or the ensemble is closed."""
        client = Client(**self._client_options(options))
        self._clients.difference_update([earlier for earlier in list(self._clients) if earlier.closed])
        self._clients.add(client)
        return client

    def aio_client(self, **options: Any) -> aio.Client:
        """Open a client with these arguments of synod.aio.Client.  Close it before its event loop ends."""
        from .. import aio

        return aio.Client(**self._client_options(options))

    def environment(self, credentials: str | None = None) -> dict[str, str]:
        """Return the environment for a subprocess whose clients connect to this ensemble by default."""
        variables = {**clean_environment(), "SYNOD_ENDPOINTS": self.endpoints}
        if "SYNOD_LIBRARY" in os.environ:
            variables["SYNOD_LIBRARY"] = os.environ["SYNOD_LIBRARY"]
        if credentials or self.secure:
            variables["SYNOD_CREDENTIALS"] = credentials or self.credentials
        return variables

    def run(self, *arguments: str, input: str = "") -> str:
        """Run the synod command as the administrator and return its output.  Raises EnsembleError if it fails."""
        return self._output(self._run(arguments, self.timeout, input))

    def add_user(self, name: str, permissions: Mapping[str, str] | None = None, password: str | None = None) -> str:
        """Create a user of a secure ensemble, and return a file for client(credentials=...).

        PERMISSIONS maps paths to permissions, such as {"/app": "read,watch"}.  With a PASSWORD,
        client(user=..., password=...) works too.  Calling it again adds permissions or changes the password."""
        if not self.secure:
            raise EnsembleError("users need an ensemble with secure=True")
        credentials = self._pki(name, "credentials")
        if not os.path.exists(credentials):
            self.run("cert", "issue", name, "--dir", self._pki())
        elif self._has_majority():
            self.run("cert", "renew", name, "--dir", self._pki())  # `user remove` may have revoked it
        if password is not None:
            exists = any(user["user"] == name for user in json.loads(self.run("--json", "user", "ls")))
            self.run("user", "passwd" if exists else "add", name, input=password + "\n")
        for path, granted in (permissions or {}).items():
            self.run("access", "grant", name, granted, path)
        if self._has_majority():
            self.wait_ready()
        return credentials

    def add_learner(self) -> Member:
        """Add a member without a vote, and wait until it is ready."""
        member = self._add_member(is_learner=True)
        if self.secure:
            self.run("cert", "issue", "--member", f"{member.name}={member.endpoint}", "--dir", self._pki())
        invitation = json.loads(self.run("--json", "member", "add", member.name, member._peer_address, "--learner"))
        voters = ",".join(voter.endpoint for voter in self.members if not voter.is_learner)
        member.settings.update(join=voters, token=invitation["token"])
        member.start()
        return member

    def expire_session(self, client: Client | aio.Client | int) -> None:
        """End the session of a client, or the session with this id, as if it had timed out.

        Its ephemeral nodes and locks are gone on return.  The client learns of it a moment later."""
        session = client if isinstance(client, int) else client.session
        if session == 0:
            raise ValueError("the client has no session: it opens one at its first write")
        self.run("session", "end", str(session))

    def leader(self) -> Member:
        """Wait until a majority follows a member that is running and not paused, and return that member."""
        self._require_majority()
        return self._wait_for_status("a leader", self._leader_in)

    def followers(self) -> list[Member]:
        """Return the voters other than the leader that are running and not paused."""
        leader = self.leader()
        return [member for member in self._active() if member is not leader and not member.is_learner]

    def wait_ready(self) -> None:
        """Wait until all members that are running and not paused serve clients and have applied all earlier writes."""
        self._require_majority()
        self._wait("the members to listen", lambda: all(member._listens() for member in self._active()))
        # A new leader may not know yet which writes were chosen.  It does once it has served a linearizable read.
        timeouts = _growing_timeouts()
        self._wait("a read to succeed", lambda: self._run(["stat", "/"], next(timeouts)).returncode == 0)
        chosen: int | None = None

        def is_ready(reports: dict[str, Any]) -> bool:
            nonlocal chosen
            leader = self._leader_in(reports)
            active = [reports.get(member.name) for member in self._active()]
            if leader is None or not all(self._is_serving(report, leader) for report in active):
                return False
            if chosen is None:
                chosen = max(report["chosen"] for report in reports.values())
            return all(reports[member.name]["applied"] >= chosen for member in self._active())

        self._wait_for_status("the members to be ready", is_ready)

    def heal(self) -> None:
        """Resume the paused members, start the stopped ones, and wait until all are ready."""
        for member in self.members:
            member.resume()
            if not member.is_running:
                member._spawn()
        self.wait_ready()

    def logs(self, lines: int = _LOG_LINES) -> str:
        """Return the last LINES lines of each member's log."""
        return "\n".join(line for member in self.members
                         for line in (f"---- log of member {member.name} ----", *member.log().splitlines()[-lines:]))

    def _start_members(self) -> None:
        self.members = []
        self._sandbox = Sandbox()
        _open_ensembles.append(self)
        voters = [self._add_member(is_learner=False) for _ in range(self._size)]
        if self.secure:
            self._create_certificates()
        for member in voters:
            member.settings["peers"] = ",".join(f"{voter.name}={voter._peer_address}" for voter in voters)
            if self.secure:
                member.settings["owner"] = "admin"
        self.heal()
        for _ in range(self._learners):
            self.add_learner()

    def _add_member(self, is_learner: bool) -> Member:
        if len(self.members) == len(_NAMES):
            raise EnsembleError(f"a test ensemble has at most {len(_NAMES)} members")
        name = _NAMES[len(self.members)]
        member = Member(self, self._require_open(), name, self._gateways, is_learner)
        member.settings.update(_SMALL_FILES)
        if self.secure:
            member.settings.update(
                tls=True, tls_passwords=True, tls_certificate=self._pki(name, name + ".crt"),
                tls_key=self._pki(name, name + ".key"), tls_members=self._pki(name, "members.crt"),
                tls_clients=self._pki(name, "clients.crt"))
        member.settings.update(self._settings)
        self.members.append(member)
        return member

    def _create_certificates(self) -> None:
        members = ",".join(f"{member.name}={member.endpoint}" for member in self.members)
        self._output(self._run(["init", self._pki(), "--member", members], self.timeout, connects=False))
        with open(self._pki("login.credentials"), "w", encoding="utf-8") as file:
            file.write("authority = authority/members.crt\n")

    def _pki(self, *names: str) -> str:
        return os.path.join(self.directory, "pki", *names)

    def _client_options(self, options: dict[str, Any]) -> dict[str, Any]:
        """Add the endpoints and credentials.  A client that logs in must not also present admin's certificate."""
        defaults = {"endpoints": self.endpoints, "credentials": self.credentials}
        if options.get("tls") is not None:
            del defaults["credentials"]
        elif self.secure and (options.get("user") is not None or options.get("token") is not None):
            defaults["credentials"] = self._pki("login.credentials")
        return {**defaults, **options}

    def _run(self, arguments: Iterable[str], timeout: float, input: str = "",
             connects: bool = True) -> subprocess.CompletedProcess[str]:
        environment = clean_environment()
        if connects:
            environment = self.environment()
            environment["SYNOD_ENDPOINTS"] = ",".join(member.endpoint for member in self._active() or self.members)
        command = [self.synod, "--timeout", f"{min(timeout, 86400):.3f}", *arguments]
        return subprocess.run(command, input=input, capture_output=True, encoding="utf-8", errors="replace",
                              env=environment, check=False)

    @staticmethod
    def _output(result: subprocess.CompletedProcess[str]) -> str:
        if result.returncode != 0:
            raise EnsembleError(f"synod ended with exit status {result.returncode}: {result.stderr.strip()}")
        return result.stdout

    def _active(self) -> list[Member]:
        return [member for member in self.members if member._is_active()]

    def _has_majority(self) -> bool:
        return 2 * sum(not member.is_learner for member in self._active()) > self._size

    def _require_majority(self) -> None:
        self._require_open()
        if not self._has_majority():
            self._check_exits()
            raise EnsembleError(f"there can be no leader: half of the voters or more are down in {self.members}")

    def _require_open(self) -> Sandbox:
        if self._sandbox is None:
            raise EnsembleError("the ensemble is not running: use it in a `with` block, or call start()")
        return self._sandbox

    def _leader_in(self, reports: dict[str, Any]) -> Member | None:
        for member in self._active():
            votes = sum(report["leader"] == member.name and not self[name].is_learner
                        for name, report in reports.items())
            if reports.get(member.name, {}).get("role") == "leader" and 2 * votes > self._size:
                return member
        return None

    def _is_serving(self, report: dict[str, Any] | None, leader: Member) -> bool:
        if report is None or report["leader"] != leader.name or report["takes_no_part"]:
            return False
        return not self.secure or report["access"] == "closed"

    def _wait_for_status(self, what: str, evaluate: Callable[[dict[str, Any]], _T | None]) -> _T:
        """Wait until EVALUATE accepts the status reports, which it gets by member name."""
        timeouts = _growing_timeouts()

        def attempt() -> _T | None:
            output = self._run(["--json", "status"], next(timeouts)).stdout
            reports = json.loads(output).get("members", []) if output else []
            names = {member.name for member in self.members}
            return evaluate({report["name"]: report for report in reports
                             if report["reachable"] and report["name"] in names})

        return self._wait(what, attempt)

    def _wait(self, what: str, attempt: Callable[[], _T | None]) -> _T:
        deadline = time.monotonic() + self.timeout
        pause = 0.01
        while True:
            result = attempt()
            self._check_exits()
            if result:
                return result
            if time.monotonic() > deadline:
                raise self._error(f"timed out after {self.timeout} s waiting for {what}")
            time.sleep(pause)
            pause = min(pause * 2, 0.2)

    def _check_exits(self) -> None:
        for member in self.members:
            status = member._unexpected_exit()
            if status is not None:
                raise self._error(f"member {member.name} ended unexpectedly with exit status {status}")

    def _error(self, message: str) -> EnsembleError:
        return EnsembleError(f"{message}\n{self.logs()}")


def _growing_timeouts() -> Iterator[float]:
    """Start short, because a paused member uses up the whole timeout, and grow for a slow machine."""
    timeout = 0.25
    while True:
        yield timeout
        timeout = min(timeout * 1.5, 5)


def _lost_its_port(member: Member) -> bool:
    return member._unexpected_exit() is not None and _PORT_IS_TAKEN in member.log()


def _check_counts(size: int, learners: int) -> None:
    for name, count, least in (("size", size, 1), ("learners", learners, 0)):
        if not isinstance(count, int) or isinstance(count, bool):
            raise TypeError(f"{name} must be an int, not {type(count).__name__}")
        if count < least:
            raise ValueError(f"{name} must be at least {least}, not {count}")
    if size + learners > len(_NAMES):
        raise ValueError(f"a test ensemble has at most {len(_NAMES)} members")


def _checked_gateways(gateways: Iterable[str]) -> tuple[str, ...]:
    if isinstance(gateways, str):
        raise TypeError(f"gateways must be a list of names, such as [{gateways!r}]")
    names = tuple(gateways)
    for name in names:
        if name not in _GATEWAYS:
            raise ValueError(f"unknown gateway {name!r}: choose from {', '.join(_GATEWAYS)}")
    return names


def _checked_settings(settings: Mapping[str, str | int | bool]) -> dict[str, str | int | bool]:
    checked = {name.replace("-", "_"): value for name, value in settings.items()}
    for name in checked:
        if name in _OWN_SETTINGS:
            raise ValueError(f"the ensemble chooses the setting {name} itself")
        if name in _GATEWAYS:
            raise ValueError(f"use gateways=[{name!r}], which chooses a free port for each member")
    return checked
