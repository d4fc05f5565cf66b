"""The driver of agent_browser.sh."""
import contextlib
import json
import os

from agent import Agent
from browser import Browser
from certificates import Authority
from driver import DIRECTORY, HTTP, Api, case, run, setup_synod
from hosts import Host

TOKEN = setup_synod("user", "token", "apps").strip()
setup_synod("-q", "access", "grant", "apps", "all", "/")
Api("a").put("kv/colour", "blue")
(DIRECTORY / "default.token").write_text(TOKEN)
SITE = Authority(DIRECTORY, "site")
PATH = "/v1/kv/colour"


@case
def node_gets_the_default_token():
    script = "fetch(process.argv[1]).then((response) => console.log(response.status))"
    for origin in ORIGINS:
        status = HOST.check_output("env", "NODE_EXTRA_CA_CERTS=" + SITE.file, "node", "-e", script, origin + PATH)
        assert status == "200\n", (origin, status)


@case
def a_page_does_not_get_it():
    """A page of the agent's own origin sends the fewest headers.  At an IP address it sends no Sec-Fetch-Site."""
    def status(**options):
        options = {"referrerPolicy": "no-referrer", "cache": "no-store", **options}
        return browser.value(f"fetch('{PATH}', {json.dumps(options)}).then((response) => response.status)")

    like_node = {"Accept-Language": "*", "Sec-Fetch-Mode": "cors", "User-Agent": "node", "connection": "keep-alive"}
    with HOST.entered():
        browser = Browser(os.environ["CHROMIUM"])
    with contextlib.closing(browser):
        for origin in ORIGINS:
            browser.load(origin + "/livez")
            assert status(headers={"X-Consul-Token": TOKEN}) == 200, origin
            for mode in "cors", "no-cors", "same-origin":
                for headers in {}, like_node, {"Accept-Language": ""}:
                    assert status(mode=mode, headers=headers) == 403, (origin, mode, headers)
            browser.load(origin + PATH)
            browser.see("Permission denied", where="body")


with Host(11) as HOST:
    ORIGINS = "http://127.0.0.1:8500", f"http://{HOST.address}:8500", "https://127.0.0.1:8501"
    CERTIFICATE, KEY = SITE.issue("agent")
    with Agent(HOST, "host11", [HTTP["a"]], "--http", f"127.0.0.1:8500,{HOST.address}:8500",
               "--https", "127.0.0.1:8501", "--cert", CERTIFICATE, "--key", KEY,
               "--default-token-file", str(DIRECTORY / "default.token"), token=TOKEN):
        run()
