"""Checks the four-letter commands of a new, open, one-member ensemble: commands.py ADDRESS SYNOD_COMMAND..."""

import datetime
import json
import re
import socket
import subprocess
import sys
import time

import wire

# What go-zookeeper accepts, which is the strictest parser.
VERSION = r"3\.8\.0-[A-Za-z0-9.-]+, built on (?P<built>\d\d/\d\d/\d{4} \d\d:\d\d) GMT"
TOTALS = (r"Latency min/avg/max: (?P<min>\d+)/(?P<avg>\d+)/(?P<max>\d+)\nReceived: (?P<received>\d+)\n"
          r"Sent: (?P<sent>\d+)\nConnections: (?P<connections>\d+)\nOutstanding: (?P<outstanding>\d+)\n"
          r"Zxid: (?P<zxid>0x[0-9a-f]+)\nMode: (?P<mode>\w+)\nNode count: (?P<nodes>\d+)\n")
PACKETS = r" /127\.0\.0\.1:(?P<port>\d+)\[\d\]\(queued=(?P<queued>\d+),recved=(?P<recved>\d+),sent=(?P<out>\d+)"
CONNECTION = (PACKETS + r",sid=(?P<sid>0x[0-9a-f]+),lop=(?P<lop>\w+),est=(?P<est>\d+),to=(?P<to>\d+),"
              r"lcxid=(?P<lcxid>0x[0-9a-f]+),lzxid=(?P<lzxid>0x[0-9a-f]+),lresp=\d+,llat=\d+,minlat=\d+,"
              r"avglat=\d+,maxlat=\d+\)")
ADDRESS, SYNOD = sys.argv[1], sys.argv[2:]


def ask(word):
    return wire.four_letter(ADDRESS, word)


def parse(pattern, text):
    match = re.fullmatch(pattern, text)
    assert match, f"{text!r} does not match {pattern!r}"
    return match


def srvr():
    return parse(f"Zookeeper version: {VERSION}\n{TOTALS}", ask("srvr"))


def pairs(word, separator):
    return dict(line.split(separator, 1) for line in ask(word).splitlines() if line != "Environment:")


def status():
    return json.loads(subprocess.check_output([*SYNOD, "status", "--json"]))["members"][0]


def is_refused(word):
    return ask(word) == f"{word} is not executed because it is not in the whitelist.\n"


def answers_after_a_half_close():
    for word, start in (("ruok", "imok"), ("isro", "rw"), ("srvr", "Zookeeper version"), ("dump", "Session")):
        with wire.open_socket(ADDRESS) as connection:
            connection.sendall(word.encode() + b"\n")
            connection.shutdown(socket.SHUT_WR)
            assert connection.makefile().read().startswith(start), word


def totals_are_true(client):
    before = srvr()
    zxid = client.call(wire.create("/counted")).zxid
    after = srvr()
    datetime.datetime.strptime(after["built"], "%m/%d/%Y %H:%M")
    assert int(after["zxid"], 16) == zxid and after["mode"] == "standalone"
    assert int(after["nodes"]) == int(before["nodes"]) + 1 == status()["nodes"]
    assert int(after["received"]) > int(before["received"]) and int(after["sent"]) > int(before["sent"])
    assert int(after["connections"]) >= 2 and after["outstanding"] == "0"
    assert int(after["min"]) <= float(after["avg"]) <= int(after["max"])


def connections_are_listed(client):
    port = client.socket.getsockname()[1]
    response = client.call(wire.get_data("/counted"))
    row = parse(CONNECTION + "\n\n", ask("cons"))
    assert (int(row["port"]), int(row["sid"], 16), int(row["to"])) == (port, client.session, client.timeout_ms)
    assert (row["lop"], int(row["lcxid"], 16), int(row["lzxid"], 16)) == ("GETD", 2, response.zxid)
    assert (row["queued"], row["recved"], row["out"]) == ("0", "3", "3")
    assert abs(int(row["est"]) / 1000 - time.time()) < 3600
    text = ask("stat")
    parse(f"Zookeeper version: {VERSION}\nClients:\n({PACKETS}\\)\n)+\n{TOTALS}", text)
    assert f":{port}[1](queued=0,recved=3,sent=3)" in text


def statistics_are_reset(client):
    client.pipeline([wire.exists("/")] * 50)
    assert int(srvr()["received"]) > 50
    assert ask("crst") == "Connection stats reset.\n"
    assert parse(CONNECTION + "\n\n", ask("cons"))["recved"] == "0"
    assert ask("srst") == "Server stats reset.\n"
    assert int(srvr()["received"]) <= 1


def watches_and_ephemerals_are_counted(client):
    client.ok(wire.create("/broker", mode=wire.EPHEMERAL))
    client.pipeline([wire.get_data("/broker", True), wire.get_data("/counted", True), wire.exists("/broker", True)])
    assert ask("wchs") == "1 connections watching 2 paths\nTotal watches:2\n"
    values = pairs("mntr", "\t")
    parse(VERSION, values.pop("zk_version"))
    assert values.pop("zk_server_state") == "standalone"
    numbers = {name: float(value) for name, value in values.items()}
    assert numbers["zk_ephemerals_count"] == 1 and numbers["zk_watch_count"] >= 2
    assert numbers["zk_znode_count"] == status()["nodes"]
    assert 5 < numbers["zk_open_file_descriptor_count"] < numbers["zk_max_file_descriptor_count"]


def dump_hides_what_acls_protect(client):
    text = ask("dump")
    assert f"\n{client.session:#x}\t{client.timeout_ms}ms\n" in text, text
    assert f"Sessions with Ephemerals (1):\n{client.session:#x}:\n\t/broker\nConnections dump:\n" in text, text
    assert f":{client.socket.getsockname()[1]} sessionId: {client.session:#x}\n" in text, text
    client.ok(wire.auth("ann:secret"))
    client.ok(wire.create("/private", acl=[(wire.ALL, "auth", "")]))
    assert is_refused("dump")


def settings_are_shown():
    settings = pairs("conf", "=")
    assert settings["clientPort"] == ADDRESS.rpartition(":")[2]
    assert (settings["minSessionTimeout"], settings["maxSessionTimeout"]) == ("5000", "600000")
    assert int(pairs("dirs", ": ")["logdir_size"]) > 0
    parse(VERSION, pairs("envi", "=")["zookeeper.version"])


def main():
    with wire.Client(ADDRESS, timeout_ms=3600000) as client:
        assert client.timeout_ms == 600000
        totals_are_true(client)
        connections_are_listed(client)
        statistics_are_reset(client)
        watches_and_ephemerals_are_counted(client)
        answers_after_a_half_close()
        dump_hides_what_acls_protect(client)
    settings_are_shown()
    assert all(is_refused(word) for word in ("wchc", "wchp", "gtmk"))
    assert ask("abcd") == ""


main()
