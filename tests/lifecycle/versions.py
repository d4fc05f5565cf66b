"""The state that needs feature level 9: stored versions of /config/shop, and values that are forgotten or hidden."""

from typing import Any

from interfaces import ADMIN, Login, Member, expect

TOP = "/config/shop"
SECRET = "/config/secret"
HIDDEN = "/config/hidden"  # it was deleted with its ACL
CHECKED_REVISIONS = 3  # the newest ones, besides the first


class StoredVersions:
    """model.versions has the values of TOP after each of its changes, by revision."""

    def __init__(self, fixture: Any, auditor: Login) -> None:
        self.fixture = fixture
        self.auditor = auditor
        self.ensemble = fixture.ensemble
        self.secret_revision = 0
        self.hidden_revision = 0

    def _change(self, values: dict[str, str], *arguments: object, member: Member | None = None) -> int:
        revision: int = self.ensemble.cli_json(*arguments, login=ADMIN, member=member)["revision"]
        self.fixture.model.versions[revision] = {f"{TOP}/{name}": value for name, value in values.items()}
        return revision

    def leak_secret(self) -> None:
        self.secret_revision = self.ensemble.cli_json("put", "-p", SECRET, "leaked", login=ADMIN)["revision"]
        self.fixture.admin("put", SECRET, "replaced")

    def forget_secret(self) -> None:
        self.fixture.admin("versions", "forget", SECRET)
        self.fixture.model.history = []  # forgetting drops the recent changes of all paths

    def build(self) -> None:
        self.fixture.admin("versions", "keep", "/config")
        self.leak_secret()
        self.forget_secret()
        if self.ensemble.pki:
            self.fixture.grant(self.auditor.user, "read,history", "/config")
            self.hidden_revision = self.ensemble.cli_json("create", HIDDEN, "hidden", "--acl", "ip:10.9.9.9:cdrwa",
                                                          login=ADMIN)["revision"]
            self.fixture.admin("delete", HIDDEN)
        self._change({"a": "one"}, "put", "-p", f"{TOP}/a", "one")
        self._change({"a": "one", "b": "two"}, "put", f"{TOP}/b", "two")
        self._change({"b": "two"}, "delete", f"{TOP}/a")

    def check_reads(self, member: Member) -> None:
        model = self.fixture.model
        revisions = list(model.versions)
        for revision in {revisions[0], *revisions[-CHECKED_REVISIONS:]}:
            nodes = self.ensemble.cli_lines("dump", TOP, "--at", revision, login=ADMIN, member=member)
            expect(f"{TOP} at revision {revision}",
                   {node["path"]: node["data"] for node in nodes if node["path"] != TOP}, model.versions[revision])
        changes = self.ensemble.cli_lines("log", "-r", TOP, "--from", revisions[0], login=ADMIN, member=member)
        expect(f"the revisions in the history of {TOP}", sorted({change["revision"] for change in changes}), revisions)
        for change in changes:
            expect(f"the author of {change['path']}", change.get("user"), "admin" if self.ensemble.pki else "anonymous")
            model.pin(f"the time of {TOP} at revision {change['revision']}", change["time_ms"])
        self.ensemble.cli_refuses("COMPACTED", "get", SECRET, "--at", self.secret_revision, login=ADMIN, member=member)
        if self.ensemble.pki:
            self._check_permissions(member, revisions[0])

    def _check_permissions(self, member: Member, first: int) -> None:
        old, hidden = ("get", f"{TOP}/a", "--at", first), ("get", HIDDEN, "--at", self.hidden_revision)
        expect("an old value", self.ensemble.cli(*old, login=self.auditor, member=member), "one")
        self.ensemble.cli_refuses("DENIED", *old, member=member)
        expect(HIDDEN, self.ensemble.cli(*hidden, login=ADMIN, member=member), "hidden")
        self.ensemble.cli_refuses("DENIED", *hidden, login=self.auditor, member=member)

    def check_full_disk(self) -> None:
        """A delete stores its version, a rollback that adds data changes nothing, and a value can be forgotten."""
        *_, last = self.fixture.model.versions
        self._change({}, "delete", f"{TOP}/b")
        self.ensemble.cli_refuses("NO_SPACE", "rollback", TOP, "--to", last, login=ADMIN)
        self.forget_secret()

    def check_rollback(self, member: Member) -> None:
        """Roll back to the first revision, across all events so far, and undo that."""
        versions = self.fixture.model.versions
        first, *_, last = versions
        for target in (first, last):
            values = {path.removeprefix(f"{TOP}/"): value for path, value in versions[target].items()}
            self._change(values, "rollback", TOP, "--to", target, member=member)
