"""OpenTofu stores small and large states, workspaces and its lock in the backend "consul"."""

import os
import re
import subprocess

from harness import main, run, start, until, write

PERMISSIONS = {"/states": "all"}

CONFIGURATION = """
terraform {
  backend "consul" {
    path = "states/shop"
  }
}
variable "name" { default = "" }
variable "waits" { default = false }
variable "megabytes" { default = 0 }
resource "terraform_data" "step" {
  input            = var.name
  triggers_replace = var.name
  provisioner "local-exec" {
    command = var.waits ? "touch waiting; while [ -e waiting ]; do sleep 0.1; done" : "true"
  }
}
resource "terraform_data" "padding" {
  count = var.megabytes * 5
  input = format("%0100000d", count.index) # stored twice, as input and as output
}
output "name" { value = terraform_data.step.output }
"""


def apply(name, *options):
    run("tofu", "apply", "-auto-approve", f"-var=name={name}", *options)
    assert run("tofu", "output", "-raw", "name") == name
    return True


def start_waiting_apply(name):
    """Return the process, and the ID of the lock that a second run is refused by."""
    process = start("apply", "tofu", "apply", "-auto-approve", f"-var=name={name}", "-var=waits=true")
    until("a run holds the lock", lambda: os.path.exists("waiting"))
    second = subprocess.run(["tofu", "plan"], capture_output=True, text=True)
    assert second.returncode != 0 and "Error acquiring the state lock" in second.stderr, second
    return process, re.search(r"ID: +(\S+)", second.stderr)[1]


def use_workspace():
    run("tofu", "workspace", "new", "staging")
    apply("staged")
    assert "staging" in run("tofu", "workspace", "list")
    run("tofu", "destroy", "-auto-approve")
    run("tofu", "workspace", "select", "default")
    run("tofu", "workspace", "delete", "staging")
    assert "staging" not in run("tofu", "workspace", "list")


def test(server):
    os.environ.update(TF_IN_AUTOMATION="1", TF_INPUT="0", TF_CLI_ARGS="-no-color", CONSUL_HTTP_TOKEN=server.token,
                      CONSUL_HTTP_ADDR=f"{server.scheme}://{server.addresses[0]}", CONSUL_CACERT=server.ca)
    write("main.tf", CONFIGURATION)
    run("tofu", "init")
    apply("first")
    apply("second")

    process, _ = start_waiting_apply("locked")
    os.remove("waiting")
    assert process.wait() == 0 and run("tofu", "output", "-raw", "name") == "locked"

    use_workspace()

    apply("large", "-var=megabytes=2")
    run("tofu", "plan", "-var=name=large", "-var=megabytes=2", "-detailed-exitcode")
    assert len(server.request("GET", "kv/states/shop/?keys")) > 1, "the state is stored in chunks"
    apply("small")

    process, lock = start_waiting_apply("killed")
    process.kill()
    os.remove("waiting")
    run("tofu", "force-unlock", "-force", lock)
    until("a run succeeds after force-unlock", lambda: apply("unlocked"))
    run("tofu", "destroy", "-auto-approve")


main(test, ["tofu", "version"], PERMISSIONS)
