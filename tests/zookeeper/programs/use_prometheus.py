"""Prometheus follows a serverset with Go's ZooKeeper client."""

import json

from environment import main
from harness import fetch, run, start, until, write


def join(client, port):
    member = {"serviceEndpoint": {"host": "127.0.0.1", "port": port}, "additionalEndpoints": {}, "status": "ALIVE"}
    path = f"/aurora/web/member_{port}"
    client.retry(lambda: client.exists(path) or
                 client.create(path, json.dumps(member).encode(), ephemeral=True, makepath=True))


def expect_targets(what, ports):
    def targets():
        status, body = fetch("http://127.0.0.1:9090/api/v1/targets")
        return status == 200 and {target["labels"]["instance"] for target in json.loads(body)["data"]["activeTargets"]}

    until(what, lambda: targets() == {f"127.0.0.1:{port}" for port in ports})


def test(server):
    first, second = server.kazoo(), server.kazoo()
    join(first, 8001)
    write("prometheus.yml", json.dumps({"scrape_configs": [{"job_name": "web", "serverset_sd_configs": [
        {"servers": server.addresses, "paths": ["/aurora/web"], "timeout": "30s"}]}]}))
    start("prometheus", "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data",
          "--web.listen-address=127.0.0.1:9090")
    expect_targets("the first member is a target", [8001])
    server.crash()
    join(second, 8002)
    expect_targets("a member that joins after a crash is added", [8001, 8002])
    first.stop()
    expect_targets("a member whose session ends is removed", [8002])
    second.stop()


main(test, lambda: run("sh", "-c", "prometheus --version 2>&1"))
