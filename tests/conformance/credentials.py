"""Credentials files that a scenario replaces while a client uses them."""

from __future__ import annotations

import json
import os
from pathlib import Path

from cluster import Cluster
from program import Program


def replace_file(path: Path, text: str) -> None:
    new = path.with_suffix(".new")
    new.touch(0o600)
    new.write_text(text)
    os.replace(new, path)


class Token:
    def __init__(self, program: Program, ensemble: Cluster) -> None:
        self._user, self._ensemble, self._ids = program.name, ensemble, []
        self.credentials = Path(program.add_user()).with_name("token-credentials")
        ensemble.run("user", "add", program.name, input="a long password\n")
        self.replace()

    def replace(self) -> None:
        token = self._ensemble.run("user", "token", self._user).strip()
        listed = json.loads(self._ensemble.run("--json", "user", "tokens", self._user))
        self._ids += [row["id"] for row in listed if row["id"] not in self._ids]
        replace_file(self.credentials, f"authority = members.crt\ntoken = {token}\n")

    def revoke_oldest(self) -> None:
        self._ensemble.run("user", "revoke", self._ids.pop(0))

    def mistype(self) -> None:
        """Change one character of the token's secret."""
        text = self.credentials.read_text()
        replace_file(self.credentials, text[:-5] + ("1" if text[-5] == "0" else "0") + text[-4:])


class Certificate:
    """Each one has files of its own, so the credentials file itself must be read again."""

    def __init__(self, program: Program, ensemble: Cluster) -> None:
        self._user, self._ensemble, self._files, self._count = program.name, ensemble, [], 0
        self.credentials = Path(program.add_user()).with_name("certificate-credentials")
        self._install()

    def replace(self) -> None:
        self._ensemble.cert("issue", self._user, "--force")
        self._install()

    def revoke_oldest(self) -> None:
        self._ensemble.cert("revoke", str(self._files.pop(0)))

    def replace_with_untrusted(self, in_place: bool) -> None:
        """Install one for the same user from another CA, in new files or in the current ones."""
        other = self.credentials.with_name("other-ca")
        self._ensemble.create_ca(other)
        self._ensemble.run("cert", "issue", self._user, "--dir", str(other))
        self._count -= in_place
        self._install(other / self._user)

    def _install(self, directory: Path | None = None) -> None:
        self._count += 1
        for suffix in ".key", ".crt":
            copy = self.credentials.with_name(f"copy{self._count}{suffix}")
            replace_file(copy, ((directory or self.credentials.parent) / (self._user + suffix)).read_text())
        self._files.append(copy)
        replace_file(self.credentials, f"authority = members.crt\ncertificate = {copy.name}\nkey = {copy.stem}.key\n")
