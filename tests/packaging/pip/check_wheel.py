"""Checks a wheel's RECORD, tag, licences and files, and unpacks it:  check_wheel.py WHEEL DIRECTORY"""

import base64
import csv
import email
import hashlib
import re
import sys
import zipfile
from pathlib import Path

with zipfile.ZipFile(sys.argv[1]) as wheel:
    files = {name: wheel.read(name) for name in wheel.namelist() if not name.endswith("/")}
    wheel.extractall(sys.argv[2])

_, version, tag = sys.argv[1].rpartition("/")[2].removesuffix(".whl").split("-", 2)
info = f"synod-{version}.dist-info/"
assert tag.startswith("py3-none-manylinux_") and email.message_from_bytes(files[info + "WHEEL"])["Tag"] == tag
assert email.message_from_bytes(files[info + "METADATA"])["Version"] == version

record = {name: (digest, size) for name, digest, size in csv.reader(files.pop(info + "RECORD").decode().splitlines())}
assert record.pop(info + "RECORD") == ("", "")
assert record == {name: ("sha256=" + base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("="),
                         str(len(data))) for name, data in files.items()}

bundled = {re.fullmatch(r"synod.libs/lib(.+)-\w{8}\.so.*", name)[1] for name in files if name.startswith("synod.libs/")}
assert bundled >= {"ssl", "crypto", "cjson", "xxhash"}
licences = {"ssl": "openssl", "crypto": "openssl", "msgpackc": "msgpack-c"}
assert b"Copyright" in files[f"{info}licenses/LICENSE"]
for name in "msgpack-c", *(licences.get(library, library) for library in bundled):
    assert b"Copyright" in files[f"{info}licenses/licenses/{name}.txt"]
assert email.message_from_bytes(files[info + "WHEEL"])["Root-Is-Purelib"] == "false"
sources = {path.relative_to("client/python").as_posix() for path in Path("client/python/synod").rglob("*.py")}
packaged = {name for name in files if name.startswith("synod/")}
assert packaged == sources | {"synod/py.typed", "synod/_native/libsynod.so.1"}, packaged ^ sources
assert all(name.startswith(("synod/", "synod.libs/", info)) for name in files)
