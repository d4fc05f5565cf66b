"""The state that needs feature level 9: stored versions of /config/shop, with a deleted node and a forgotten value."""

from typing import Any

from interfaces import ADMIN, Member, expect

TOP = "/config/shop"
SECRET = "/config/secret"
CHECKED_REVISIONS = 3  # the newest ones, besides the first


class StoredVersions:
    """model.versions has the values of TOP after each of its changes, by revision."""

    def __init__(self, fixture: Any) -> None:
        self.fixture = fixture
        self.ensemble = fixture.ensemble
        self.secret_revision = 0

    def _change(self, values: dict[str, str], *arguments: object, member: Member | None = None) -> int:
        revision: int = self.ensemble.cli_json(*arguments, login=ADMIN, member=member)["revision"]
        self.fixture.model.versions[revision] = {f"{TOP}/{name}": value for name, value in values.items()}
        return revision

    def build(self) -> None:
        self.fixture.admin("versions", "keep", "/config")
        self.secret_revision = self.ensemble.cli_json("put", "-p", SECRET, "leaked", login=ADMIN)["revision"]
        self.fixture.admin("put", SECRET, "replaced")
        self.fixture.admin("versions", "forget", SECRET)
        self.fixture.model.history = []  # forgetting drops the recent changes of all paths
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

    def check_rollback(self, member: Member) -> None:
        """Roll back to the first revision, across all events so far, and undo that."""
        versions = self.fixture.model.versions
        first, *_, last = versions
        for target in (first, last):
            values = {path.removeprefix(f"{TOP}/"): value for path, value in versions[target].items()}
            self._change(values, "rollback", TOP, "--to", target, member=member)
