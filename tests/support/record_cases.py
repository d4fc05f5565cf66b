"""Records by their ids, for the rules of "Registration and discovery" in docs/internals/protocol.md.

Every library and every gateway returns exactly the instances in USABLE.
"""
import json

CURATOR = b'"serviceType": "DYNAMIC", "registrationTimeUTC": 1'


def record(*fields: bytes, address: str = "10.0.0.1", port: bytes = b"80") -> bytes:
    return b"{" + b", ".join([b'"address": "%s"' % address.encode(), b'"port": ' + port, *fields]) + b"}"


def nested(depth: int) -> bytes:
    return b'"x": ' + b"[" * (depth - 1) + b"]" * (depth - 1)


def metadata(count: int) -> bytes:
    return b'"metadata": ' + json.dumps({f"k{i}": "" for i in range(count)}).encode()


USABLE = {
    "plain": record(),
    "byte-order-mark": b"\xef\xbb\xbf" + record() + b"\r\n",
    "half-of-a-pair": record(rb'"metadata": {"note": "\ud83d", "\ude00": "\ud83d\ud83d\ude00"}', rb'"zone": "\ud83d"'),
    "escaped-backslash": record(rb'"metadata": {"owner": "CORP\\user1", "x": "\\u0000"}'),
    "escaped-name": rb'{"\u0061ddress": "10.0.0.1", "port": 80}',
    "numbers": record(b'"x": [0, -0, 0.05, 100, -1.0e-05, 1E+00, 1e999, 12345678901234567890123]', port=b"8.0e1"),
    "long-number": record(b'"x": 0.' + b"1" * 60),
    "nulls": record(b'"state": null, "weight": null, "tags": null, "metadata": null'),
    "unknown-field-twice": record(b'"x": 1, "x": 2, "Port": ""'),
    "first-enabled": record(CURATOR, b'"enabled": true, "enabled": false'),
    "other-forms": record(b'"checks": [7], "sharing": 1, "maintenance": 2, "consul": []'),
    "depth-32": record(nested(32)),
    "many-tags": record(b'"tags": ' + json.dumps([f"t{i}" for i in range(200)]).encode()),
    "metadata-64": record(metadata(64)),
    "scope": record(address="fe80::1%eth0"),
    "10.0.0.1:20880": record(CURATOR),
    "[fd00::1]:20880": record(CURATOR),
    "host." * 20 + "example:20880": record(CURATOR),
}

UNUSABLE = {
    "two-marks": b"\xef\xbb\xbf" * 2 + record(),
    "utf-16": record().decode().encode("utf-16"),
    "latin-1": record(b'"x": "caf\xe9"'),
    "encoded-surrogate": record(b'"x": "\xed\xa0\xbd"'),
    "invalid-escape": record(rb'"metadata": {"owner": "CORP\user1"}'),
    "unknown-escape": record(rb'"x": "\d"'),
    "escaped-nul": record(rb'"x": "\u0000"'),
    "nul-and-half-of-a-pair": record(rb'"x": "\ud83d", "y": "\u0000"'),
    "nul": record() + b"\0",
    "line-feed": record(b'"x": "\n"'),
    "form-feed": record(b'\f"x": 1'),
    "leading-zero": record(port=b"080"),
    "negative-leading-zero": record(b'"x": -01'),
    "no-fraction": record(port=b"80."),
    "no-integer": record(b'"x": -.5'),
    "no-exponent": record(b'"x": 1e'),
    "plus": record(port=b"+80"),
    "final-comma": record(b""),
    "two-objects": record() + b"{}",
    "depth-33": record(nested(33)),
    "too-large": record(b'"x": "%s"' % (b"x" * 65536)),
    "port-twice": record(b'"port": 80'),
    "null-state-twice": record(b'"state": null, "state": null'),
    "key-twice": record(b'"metadata": {"a": "1", "a": "1"}'),
    "metadata-65": record(metadata(65)),
    "empty-tag": record(b'"tags": [""]'),
    "control-in-tag": record(rb'"tags": ["\u0085"]'),
    "empty-state": record(b'"state": ""'),
    "weight-0": record(b'"weight": 0'),
    "first-disabled": record(CURATOR, b'"enabled": false, "enabled": true'),
    "curator-port-0": record(CURATOR, b'"sslPort": 443', port=b"0"),
    "empty-scope": record(address="fe80::1%"),
    "two-scopes": record(address="fe80::1%a%b"),
    "colon-in-scope": record(address="fe80::1%a:b"),
    "long-scope": record(address="fe80::1%" + "a" * 250),
    "long-group": record(address="fd00::00001"),
    "mapped-leading-zero": record(address="::ffff:10.0.0.01"),
    "wildcard": record(address="0x0.00"),
    "10.0.0.2:20880": record(),
}
