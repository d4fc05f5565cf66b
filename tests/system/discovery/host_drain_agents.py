"""Runs the two agents of host_drain_agents.sh until SIGTERM: host_drain_agents.py MEMBER"""
import contextlib
import os
import pathlib
import signal
import sys

from agent import Agent
from hosts import Host

TOKEN_FILE = pathlib.Path(os.environ["ENSEMBLE_DIR"], "agents.token")

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
with contextlib.ExitStack() as stack:
    for number in 1, 2:
        agent = stack.enter_context(Agent(stack.enter_context(Host(10 + number)), f"web{number}", sys.argv[1:],
                                          "--token-file", str(TOKEN_FILE), token=TOKEN_FILE.read_text().strip()))
        agent.ok("PUT", "/v1/agent/service/register", {"Name": "dns", "Address": "10.77.0.11", "Port": 53})
        agent.ok("PUT", "/v1/agent/service/register", {"Name": "exporter", "Address": "10.77.0.50", "Port": 9100})
    signal.pause()
