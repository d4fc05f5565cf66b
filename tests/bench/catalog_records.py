"""The records of the catalog benchmarks."""
import json
import socket
from typing import Any, Callable, Iterator

SERVICE_SIZE = 20
Record = dict[str, Any]


def native_record(number: int, _count: int) -> Record:
    """Return a record with an address of its own, which makes it a node of its own."""
    return {"address": socket.inet_ntoa((10 << 24 | number).to_bytes(4, "big")), "port": 8080,
            "state": "passing" if number % 1000 else "critical", "tags": ["blue", "v1"], "metadata": {"team": "shop"}}


def consul_record(number: int, count: int) -> Record:
    """Return a record in the format of release 0.2.0, which every release reads.  Each node has 100."""
    record = native_record(number, count)
    record["consul"] = {"node": "n%d" % (number % (count // 100)), "node_address": "10.255.0.1", "id": "i%d" % number,
                        "service": "s%d" % (number // SERVICE_SIZE), "check_id": "service:i%d" % number,
                        "check_name": "alive", "status": record["state"]}
    return record


def transaction(records: dict[str, Record]) -> str:
    """Return the body for /v1/txn that writes RECORDS, whose keys are SERVICE/ID."""
    return json.dumps({"then": [{"op": "put", "path": "/services/" + name, "parents": True, "data": json.dumps(record)}
                                for name, record in records.items()]})


def transactions(make: Callable[[int, int], Record], count: int) -> Iterator[str]:
    for first in range(0, count, 100):
        yield transaction({"s%d/i%d" % (number // SERVICE_SIZE, number): make(number, count)
                           for number in range(first, first + 100)})
