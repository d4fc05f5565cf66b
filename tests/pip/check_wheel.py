"""Checks a wheel's RECORD, tag and licences, and unpacks it:  check_wheel.py WHEEL DIRECTORY"""

import base64
import csv
import email
import hashlib
import sys
import zipfile

with zipfile.ZipFile(sys.argv[1]) as wheel:
    files = {name: wheel.read(name) for name in wheel.namelist()}
    wheel.extractall(sys.argv[2])

_, version, tag = sys.argv[1].rpartition("/")[2].removesuffix(".whl").split("-", 2)
info = f"synod-{version}.dist-info/"
assert tag.startswith("py3-none-linux_") and email.message_from_bytes(files[info + "WHEEL"])["Tag"] == tag
assert email.message_from_bytes(files[info + "METADATA"])["Version"] == version

record = {name: (digest, size) for name, digest, size in csv.reader(files.pop(info + "RECORD").decode().splitlines())}
assert record.pop(info + "RECORD") == ("", "")
assert record == {name: ("sha256=" + base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("="),
                         str(len(data))) for name, data in files.items()}

for name in "synod", "cjson", "xxhash", "msgpack-c":
    assert b"Copyright" in files[f"{info}licenses/{name}.txt"]
assert all(name.startswith(("synod/", info)) for name in files)
