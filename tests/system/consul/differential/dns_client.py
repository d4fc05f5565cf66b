"""Sends a DNS step, and describes the response without its random order."""

from dnslib import EDNS0, QTYPE, RR, DNSRecord

from steps import Step

TIMEOUT_S = 60


def describe(record: RR) -> str:
    data = record.rdata
    if record.rtype == QTYPE.SOA:  # the serial number is a time
        data = f"{data.mname} {data.rname} {data.times[1:]}"
    return f"{str(record.rname).lower()} {record.ttl} {data}"


def addresses(name: object, response: DNSRecord) -> str:
    """Resolve NAME with the additional section, as a client does."""
    found = {str(record.rdata) for record in response.ar
             if record.rname == name and record.rtype in (QTYPE.A, QTYPE.AAAA)}
    return ",".join(sorted(found)) or str(name)


def answers(response: DNSRecord) -> dict:
    """Return the records by type.  SRV and NS records are listed by the address that they lead to."""
    body: dict = {}
    for record in sorted(response.rr, key=describe):
        kind, data = QTYPE[record.rtype], record.rdata
        if kind == "SRV":
            entry = body.setdefault(kind, {}).setdefault(f"[{addresses(data.target, response)} {data.port}]", {})
            for field, value in dict(Priority=data.priority, Weight=data.weight, Target=str(data.target)).items():
                entry[field] = sorted({*entry.get(field, ()), value})
        elif kind == "NS":
            body.setdefault(kind, {})[f"[{addresses(data.label, response)}]"] = {"Target": [str(data.label)]}
        else:
            body.setdefault(kind, []).append(describe(record))
    return body


def query(server: str, step: Step) -> tuple[int, dict, dict]:
    """Return the response code, the properties of the message, and its answers."""
    request = DNSRecord.question(step.path, step.query["type"])
    request.add_ar(EDNS0(udp_len=4096))  # without it, Consul picks three records at random
    host, port = server.split(":")
    response = DNSRecord.parse(request.send(host, int(port), tcp="tcp" in step.query, timeout=TIMEOUT_S))
    header = response.header
    return header.rcode, {
        "authoritative": header.aa, "truncated": header.tc, "recursion": header.ra, "question": str(response.q),
        "duplicates": len(response.rr) - len(set(map(describe, response.rr))),
    }, answers(response)
