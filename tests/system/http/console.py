"""The console in a real browser, on the state of console_fixture.py.

    python3 console.py BROWSER HTTP_OF_A HTTP_OF_B PID_OF_A PID_OF_B PID_OF_C

Member a accepts tokens and passwords, and member b requires a client certificate.  The last test kills member a.
"""
import http.server
import json
import os
import signal
import subprocess
import sys
import threading
import time

import web
from browser import Browser
from console_fixture import MARKUP, PASSWORD, new_token, synod
from waiting import wait_until

PROGRAM, HTTP_A, HTTP_B = sys.argv[1:4]
PID_A, PID_B, PID_C = map(int, sys.argv[4:7])
ADMIN = web.Client(HTTP_A, "admin")
FITS = "document.documentElement.scrollWidth <= innerWidth"
UNNAMED = """[...document.querySelectorAll("input, textarea, button, a")].filter((e) => e.checkVisibility() &&
    !(e.ariaLabel || e.labels?.length || e.innerText.trim())).length"""


def log_in(token):
    browser.fill("Token", token)
    browser.key("Enter")


def news(text):
    browser.see(text, where="#news")


def call(module, expression):
    return browser.value(f"import('./console/core/{module}.js').then((m) => {expression})")


def a_browser_without_a_certificate_gets_instructions_that_work() -> None:
    browser.load(f"https://{HTTP_B}/")
    browser.see("your browser did not send one", "tls_passwords = on")
    assert browser.value("getComputedStyle(document.querySelector('.card')).borderTopStyle") == "solid"
    picture("no-certificate")
    subprocess.run([*browser.text("#pack").split(), "-passout", "pass:secret"], check=True,
                   cwd=os.path.join(os.environ["ENSEMBLE_PKI"], "admin"))
    token = synod(*browser.text("#token").split()[1:]).strip()
    assert web.Client(HTTP_A, None).request("GET", "/v1/users", None, {"Authorization": "Bearer " + token})[0] == 200
    for path, accept in ("/", "*/*"), ("/v1/tree/", "text/html"), ("/console.css/../v1/status", "text/html"):
        status, headers, _ = web.Client(HTTP_B, None).request("GET", path, None, {"Accept": accept})
        assert status == 403 and "json" in headers["Content-Type"], path


def an_upgrade_hold_is_shown() -> None:
    synod("upgrade", "hold")
    show("#/members", "is held for an upgrade", "A quorum needs 2 of 3 voters")
    synod("upgrade", "release")
    browser.see("Leader: ", absent=("is held",))


def a_cut_between_voters_is_explained() -> None:
    def summary(tolerated):
        return browser.value(f"""import('./console/ui/ensemble.js').then(async (m) => m.ensembleSummary(
            {{...await m.loadStatus(), taking_part: 3, more_may_fail: {tolerated}}}).textContent)""")

    assert "Not all voters reach each other" in summary(0)
    assert "Not all voters reach each other" not in summary(1)


def token_login_keeps_the_requested_page():
    browser.ask("Fetch.enable", handleAuthRequests=True)
    browser.load(f"https://{HTTP_A}/#/members")
    browser.see("Log in with token")
    picture("login")
    log_in("wrong")
    browser.wait("document.querySelector('#news.bad')?.innerText")
    log_in(new_token("admin"))
    browser.see("3 of 3 members reachable")
    assert browser.password_dialogs == 0
    browser.ask("Fetch.disable")
    browser.load(f"https://{HTTP_A}/#/members")
    browser.see("admin", "Member a", where="#who")


def overview_charts_the_load_and_explains_failures():
    show("#/", "The ensemble is healthy", "Database: disk full", "Malformed record", "nearly full", "10,067 instances")
    deadline = time.monotonic() + int(os.environ.get("CHART_SECONDS", 0))

    def has_measured():
        for _ in range(1 + int(time.monotonic() * 7) % 9):
            ADMIN.ok("PUT", "/v1/tree/load", "x")
        rate, latency = (browser.text(f".legend[data-key={name}] strong") for name in ("member", "p99"))
        return rate not in ("–", "0") and latency.endswith("s") and time.monotonic() > deadline

    wait_until(has_measured, "the charts show the writes", 180)
    assert browser.value("document.querySelector('.chart .line').getAttribute('d')").startswith("M")


def every_page_fits_a_narrow_screen_and_labels_its_controls():
    lease = ADMIN.ok("GET", "/v1/locks/leader")["contenders"][0]["session"]
    for name, fragment, *texts in (
            ("overview", "#/", "Latency"), ("members", "#/members", "Leader: "),
            ("services", "#/services", "1–50 of 63", "2 malformed"),
            ("service", "#/services/fleet", "1–50 of 10,000"), ("failing", "#/services/api", "Drained: kernel upgrade"),
            ("instance", "#/services/api/api-1", "This instance is critical", "disk full", "payments"),
            ("all-hosts", "#/hosts", "1–50 of 10,"), ("one-host", "#/hosts/10.0.2.1", "api-1", "disk full"),
            ("root", "#/nodes/", "shop"), ("large", "#/nodes/services/fleet", "fleet-00049"),
            ("long-name", "#/nodes/100%", "long-name-"), ("node", "#/nodes/shop/config", '"size": 20'),
            ("history", "#/history/shop/config", "version 1"), ("changes", "#/changes", "Watching for changes"),
            ("locks", "#/locks", "waiting #2", "scheduler-1", "Consul"), ("sessions", "#/sessions", "lease"),
            ("session", f"#/sessions/{lease}", "/leader/", "Expires in"), ("users", "#/users", "shoppers", "laptop"),
            ("permissions", "#/permissions", "/shop/private"), ("quotas", "#/quotas", "121 of 130")):
        show(fragment, *texts)
        assert browser.value(UNNAMED) == 0 and browser.value(FITS), name
        assert browser.count("main *") < 2000, name
        picture(name)
        browser.resize(390, 900)
        assert browser.value(FITS), name
        browser.resize(1300, 900)


def services_are_searched_and_filtered_by_keyboard():
    show("#/services", "job-00")
    browser.key("/")
    browser.ask("Input.insertText", text="rack=r399")
    browser.see("fleet", absent=("job-00",))
    browser.press("fleet")
    browser.see("fleet-00399", "25 passing", absent=("fleet-00048",))
    show("#/services/fleet", "fleet-00048")
    browser.press("Next")
    browser.see("51–100 of 10,000", "fleet-00049")
    assert browser.value("document.activeElement.innerText") == "Next"
    browser.press("canary")
    browser.see("fleet-09007", absent=("Next",))
    assert browser.count("tbody tr") == 10 and browser.value("location.hash") == "#/services/fleet?tag=canary"
    browser.focus("a", "fleet-05007")
    ADMIN.ok("PUT", "/v1/drains/fleet/fleet-09007", {"reason": "moves to the top"})
    browser.see("moves to the top")
    assert browser.value("document.activeElement.innerText") == "fleet-05007"


def instances_say_why_they_fail():
    show("#/services/web?state=malformed", "broken", "portless", "Malformed record: ", absent=("good",))
    assert "passing" not in browser.text("tbody")
    show("#/services/api/api-2", "This instance is passing")
    assert "connection refused by db-1" in browser.text("td[data-key='Last failure']")
    browser.dialog_text = MARKUP
    browser.press("Drain")
    browser.see("This instance is draining", "Drained: " + MARKUP)
    browser.press("Undrain")
    browser.see("This instance is passing")
    show("#/services/web/broken", "This instance is malformed")
    browser.press("Deregister")
    browser.see("This instance is not registered", "removed")
    assert browser.question == "Deregister broken?"
    # Nothing listens on port 1 of the test's own loopback interface.
    ADMIN.ok("PUT", "/v1/services/probed/one", {"port": 1, "checks": [
        {"kind": "tcp", "target": "127.0.0.1:1", "interval_ms": 1000}, {"kind": "ttl", "ttl_ms": 600000}]})
    show("#/services/probed/one", "refused", "no result yet")
    ADMIN.ok("DELETE", "/v1/services/probed/one")


def an_instance_of_a_program_is_drained_and_becomes_suspect():
    program = subprocess.Popen(["synod", "register", "own", "--id", "one", "--address", "10.0.0.1", "--port", "80",
                                "--check", "cmd:exit 1", "--session-timeout", "2",
                                "--client-name", MARKUP], stderr=subprocess.DEVNULL)
    try:
        show("#/services/own/one", "This instance is starting", "exit code 1", MARKUP, "Client address")
        picture("own-check")
        browser.press("Drain")
        browser.see("Drained: ")
        browser.press("Undrain")
        browser.see("This instance is starting")
        program.kill()
        browser.see("its session or lease has expired")
    finally:
        program.kill()
        program.wait()


def hosts_are_drained_and_do_not_look_like_an_outage() -> None:
    ADMIN.ok("PUT", "/v1/catalog/register", {"Node": "db/1", "Address": "10.0.2.2", "Service": {"Service": "sql"}})
    show("#/hosts?search=10.0.2.2", "db/1", "sql", "api", absent=("fleet",))
    picture("hosts")
    browser.press("10.0.2.2")
    browser.see("This host is passing", "api-2")
    browser.dialog_text = "new disk " + MARKUP
    browser.press("Drain")
    news("Lookups now return no instance of: sql")
    browser.see("This host is draining", "Drained: new disk " + MARKUP, "2 draining")
    assert browser.count("main .bad") == 0 and ADMIN.ok("GET", "/v1/health/service/sql?passing") == []
    picture("host")
    show("#/services/api/api-2", "This instance is draining", "Host 10.0.2.2 is drained: new disk", absent=("Host:",))
    assert browser.count("main .summary.bad") == 0
    picture("instance-on-drained-host")
    show("#/services?search=sql", "all drained", "1 draining", "new disk", absent=("malformed record",))
    show("#/hosts", "new disk")
    picture("hosts-drained")
    show("#/hosts?search=draining", "new disk")
    browser.press("Undrain")
    browser.see("No host matches")
    show("#/hosts/db%2F1", "This host is passing", "Native lookups skip it, because it has no port")
    assert len(ADMIN.ok("GET", "/v1/health/service/sql?passing")) == 1
    ADMIN.ok("PUT", "/v1/catalog/deregister", {"Node": "db/1"})
    browser.see("No instance is on this host")


def deregistering_warns_that_an_agent_undoes_it() -> None:
    ADMIN.ok("PUT", "/v1/agent/service/register", {"Name": "owned", "Port": 80})
    show("#/services/owned/" + ADMIN.ok("GET", "/v1/inventory/owned")["records"][0]["id"], "Consul ID")
    browser.press("Deregister")
    browser.see("This instance is not registered")
    assert "it will return: drain it" in browser.question


def hosts_with_cloud_names_fit_and_show_their_node_checks() -> None:
    names = ["ip-10-120-131-214.ap-southeast-2.compute.internal",
             "gke-production-europe-west4-default-pool-3f9a1c2e-x7kq.europe-west4-a.c.shop-prod-318204.internal",
             "aks-nodepool1-27461234-vmss00000a"]
    checks = [{"Name": "disk", "Status": "critical", "Output": "DISK CRITICAL - free space: /var 312 MB " + MARKUP},
              {"Name": "ntp", "Status": "passing", "Output": "offset 0.002 s"}]
    for number, name in enumerate(names):
        node = {"Node": name, "NodeMeta": {"zone": "ap-southeast-2a"},
                "Address": f"10.120.131.21{number}" if number < 2 else "2600:1f18:4a3b:9c02:7d41:e5f6:8a90:12bc"}
        for service in "checkout-frontend", "prometheus-node-exporter-of-the-production-cluster", "payments-api":
            ADMIN.ok("PUT", "/v1/catalog/register", {**node, "Service": {"Service": service, "Port": 80}})
        if number == 0:
            ADMIN.ok("PUT", "/v1/catalog/register", {**node, "Checks": checks})
        if number == 1:
            ADMIN.ok("PUT", "/v1/catalog/register",
                     {**node, "Check": {"Name": "http", "ServiceID": "payments-api", "Status": "critical"}})
    assert [host["host"] for host in ADMIN.ok("GET", "/v1/hosts?search=checkout-frontend")["hosts"]] == names
    ADMIN.ok("PUT", "/v1/host-drains/" + names[2], {"reason": "kernel upgrade, see the change request CHG0048213"})
    show("#/hosts?search=checkout-frontend", *names, "CHG0048213")
    picture("hosts-cloud")
    for width in 390, 1280:
        browser.resize(width, 900)
        assert browser.value("""[...document.querySelectorAll("main .scroll, main td")].every(
            (e) => e.scrollWidth <= e.clientWidth)"""), width
    show("#/hosts/" + names[0], "Node checks", checks[0]["Output"], "offset 0.002 s", "zone=ap-southeast-2a")
    picture("host-cloud")
    browser.resize(1300, 900)
    for name in names:
        ADMIN.ok("PUT", "/v1/catalog/deregister", {"Node": name})


def protection_says_what_lookups_return():
    record = {"address": "10.0.0.1", "port": 80}
    check = {"id": "ping", "kind": "external", "status": "critical", "source": "report", "protected": True}
    ADMIN.ok("PUT", "/v1/tree/services/cut/silent?parents", {**record, "state": "warning", "checks": [check]})
    show("#/services?search=cut&state=suspect", "none passing", "1 silent")
    show("#/services/cut?state=critical", "No instance matches")
    show("#/services/cut/silent", "This instance is silent")
    show("#/services/cut", "Lookups still return them", "may be down", "1 silent", "returned_silent",
         absent=("1 critical",))
    ADMIN.ok("PUT", "/v1/tree/services/cut/live", record)
    browser.see("Lookups return only healthy instances", "omitted (silent)", absent=("may be down",))
    picture("protection")
    synod("service", "drain", "cut", "silent")
    browser.see("1 draining", "Draining; no reason is given. (1 more reason)", absent=("1 silent",))
    ADMIN.ok("DELETE", "/v1/tree/services/cut?recurse")


def large_values_are_shortened_and_compared_on_request():
    for marker in "old", "new":
        ADMIN.ok("PUT", "/v1/tree/large", [{"key": marker if key == 9000 else key} for key in range(10000)])
    show("#/nodes/large", "Only the first 65,536 characters")
    show("#/history/large", "Show the difference", absent=('"new"',))
    browser.press("Show the difference")
    browser.see('-     "key": "old"', '+     "key": "new"', "unchanged lines")


def user_text_stays_text():
    show("#/nodes/shop", MARKUP)
    browser.press(MARKUP)
    browser.see("</pre><script>document.title='gone'</script>\\u202e")
    assert browser.count("img") == 0 and browser.value("document.title").endswith("Synod")
    show("#/nodes/shop/binary", "Binary data", "Download", absent=("Edit",))
    for fragment in "#/nodes/../sessions/1", "#/nodes/%2e%2e%2fsessions", "#/constructor":
        show(fragment, "no such page")
    browser.press("Skip to content")
    assert browser.value("document.activeElement.id + location.hash") == "main#/constructor"


def nodes_are_edited_without_lost_updates():
    show("#/nodes/shop/config", '"id": 12345678901234567890', '"idle": []')
    show("#/history/shop/config", "version 1")
    assert [browser.text(".change ." + kind).split() for kind in ("removed", "added")] == [
        ["-", '"size":', "10,"], ["+", '"size":', "20,"]]
    show("#/nodes/lines", "one\ntwo")
    browser.press("Edit")
    browser.fill("Data", "three\nfour")
    browser.press("Save")
    browser.see("three\nfour", absent=("Cancel",))
    assert ADMIN.ok("GET", "/v1/tree/lines") == b"three\r\nfour"
    assert browser.value("document.activeElement.innerText") == "Edit"
    browser.key("Enter")
    browser.fill("Data", "mine")
    ADMIN.ok("PUT", "/v1/tree/lines", "theirs")
    browser.see("theirs")
    browser.press("Save")
    news("another client has changed the node")
    assert browser.value("document.querySelector('textarea').value") == "mine"
    assert ADMIN.ok("GET", "/v1/tree/lines") == b"theirs"
    browser.press("Cancel")
    ADMIN.ok("PUT", "/v1/tree/lines", "one\r\ntwo\n")
    browser.see("its line endings are not all LF or all CRLF", absent=("Edit",))


def children_are_paged_created_and_deleted():
    show("#/nodes/many", "049", absent=("050",))
    browser.press("Next")
    browser.see("050", "099", absent=("049",))
    browser.fill("Name starts with", "110")
    browser.see("110", absent=("111", "099"))
    browser.fill("New child", "new #1?")
    browser.key("Enter")
    browser.see("many / new #1?", "Empty.")
    show("#/nodes/many", "049")
    browser.press("Delete node")
    browser.wait("location.hash === '#/nodes/'")
    assert ADMIN.status("GET", "/v1/tree/many") == 404


def ending_a_lease_passes_its_lock_on():
    show("#/sessions?kind=internal+session", "synodd gateway", absent=("import.py",))
    show("#/nodes/shop/locks/import", "holding", "waiting #2", "import.py on worker-1", "127.0.0.1")
    browser.press(browser.text("td[data-key=Owner]"))
    browser.press("End lease")
    browser.see("has ended")
    show("#/locks?only=contended", "worker-2", "waiting #1", absent=("worker-1", "waiting #2", "scheduler-1"))


def rules_and_quotas_are_changed():
    show("#/permissions?search=/reports", "No rules")
    browser.fill("User or role", "bob")
    browser.fill("Path", "/reports")
    browser.key("Enter")
    browser.see("bob at /reports")
    browser.wait("!document.querySelector('form[aria-busy]')")
    browser.see("/reports", "Remove", where="table")
    assert ADMIN.ok("GET", "/v1/access/reports?user=bob")["rights"] == ["read"]
    browser.press("Remove")
    browser.see("No rules")
    browser.fill("User", "bob")
    browser.key("Tab")
    browser.ask("Input.insertText", text="/shop/colour")
    browser.key("Enter")
    browser.see("bob at /shop/colour", "shoppers")
    browser.fill("User or role", "bob")
    browser.fill("Path", "/reports-*")
    browser.key("Enter")
    news("is not a wildcard")
    show("#/quotas?search=/reports", "No quota matches")
    browser.fill("Path", "/reports")
    browser.fill("Data limit", "1.5M")
    browser.key("Enter")
    browser.see("of 1.5 MiB")
    browser.press("Remove")
    browser.see("No quota matches")


def computations_are_exact():
    assert call("json", r"""m.indentJson('{"a":"\\"{,","a":[{},[1]]}')""") == (
        '{\n  "a": "\\"{,",\n  "a": [\n    {},\n    [\n      1\n    ]\n  ]\n}')
    assert call("diff", "m.diffLines('a\\nb\\nc\\nd', 'a\\nc\\nx\\nd').lines.map((line) => line.join(''))") == [
        " a", "-b", " c", "+x", " d"]
    emoji = "\U0001f469\u200d\U0001f4bb"
    assert call("../ui/dom", f"m.visible('{emoji} a\u200db')") == emoji + " a\\u200db"
    assert call("api", """m.parseJson('{"id":9007199254740993}').id""") == "9007199254740993"

    def reading(ms, member, fast, total):
        lines = [f'synod_request_duration_seconds_bucket{{door="native",operation="get",le="{bound}"}} {count}'
                 for bound, count in (("0.001", fast), ("0.003", total), ("+Inf", total))]
        text = "\n".join([f"synod_member_id {member}", *lines])
        return f"m.parseReading({json.dumps(text)}, {ms})"

    before = reading(0, 1, 10, 10)
    sample = call("traffic", f"m.sampleBetween({before}, {reading(2000, 1, 60, 110)})")
    assert (sample["member"], sample["p50"], round(sample["p99"], 6)) == (50, 0.001, 0.00296), sample
    for after in reading(2000, 2, 60, 110), reading(2000, 1, 1, 1), reading(60000, 1, 60, 110):
        assert "member" not in call("traffic", f"m.sampleBetween({before}, {after})")


def a_narrow_user_lands_on_their_own_paths():
    show("#/", "Overview")
    browser.press("Log out")
    browser.fill("User", "bob")
    browser.fill("Password", PASSWORD)
    browser.key("Enter")
    browser.see("Your access", "/shop", "Database: disk full", absent=("private", "fleet", "Loading…"))
    assert "Users" not in browser.text("nav") and browser.value("sessionStorage.length") == 0
    picture("narrow-user")
    show("#/nodes/", "Permission denied", "/shop")
    show("#/nodes/shop/colour", "blue", absent=("Edit", "Delete node", "Create child"))
    show("#/locks", "/shop/locks/import", absent=("/leader",))
    show("#/quotas", "/shop", absent=("/many", "Remove"))
    show("#/hosts", "10.0.2.1", absent=("fleet", "Drain"))
    show("#/users", "Permission denied")
    show("#/changes/shop", "Watching for changes")
    for rights in "none", "read,watch":
        synod("access", "grant", "bob", rights, "/shop/colour")
    browser.see("were missed")
    synod("set", "/shop/colour", "yellow")
    browser.see("yellow")
    synod("access", "revoke", "shoppers", "/shop")
    browser.see("The watch has ended", "permissions on /shop")


def a_revoked_token_ends_the_login():
    token = new_token("admin")
    browser.press("Log out")
    log_in(token)
    browser.see("admin", where="#who")
    show("#/nodes/shop/colour", "yellow")
    synod("user", "revoke", token)
    browser.see("You were logged out", absent=("yellow",))
    assert browser.value("sessionStorage.length") == 0


class Proxy(http.server.BaseHTTPRequestHandler):
    """Serves member b's console below /ensemble/.

    The headless shell cannot choose a client certificate, so a cookie stands for it: a browser omits both or neither.
    """

    def do_GET(self):
        user = "admin" if self.headers["Cookie"] or self.path == "/ensemble/" else None
        login = {name: value for name, value in self.headers.items() if name == "Authorization"}
        target = self.path[len("/ensemble"):]
        status, headers, data = web.Client(HTTP_B, user).request(self.command, target, None, login)
        self.send_response(status if self.path.startswith("/ensemble/") else 404)
        self.send_header("Content-Type", headers["Content-Type"])
        self.send_header("Set-Cookie", "certificate=admin; Path=/ensemble/")
        self.end_headers()
        self.wfile.write(data)

    do_HEAD = do_GET

    def log_message(self, *words):
        pass


def a_certificate_needs_no_login_and_a_proxy_may_add_a_prefix():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        browser.load(f"http://127.0.0.1:{proxy.server_port}/ensemble/#/members")
        browser.see("Leader: ")
        browser.see("admin", "Member b", where="#who")
        browser.press("Switch user")
        log_in(new_token("bob"))
        browser.see("Your access", "/services/api")
        browser.press("Log out")
        browser.see("admin", where="#who")
        browser.load(f"https://{HTTP_A}/#/services/api")
        proxy.shutdown()


def an_anonymous_client_sees_what_everyone_may_read():
    synod("access", "grant", "everyone", "read", "/lines")
    browser.ask("Fetch.enable", handleAuthRequests=True)
    browser.see("Overview", where="nav")
    show("#/", "You are not logged in", "/lines")
    show("#/services/api", "Permission denied")
    assert browser.password_dialogs == 0
    browser.ask("Fetch.disable")
    synod("access", "revoke", "everyone", "/lines")


def without_access_control_there_is_no_login():
    synod("access", "disable")
    browser.see("Access control is off", where="#who")
    browser.see("api-1")
    synod("access", "enable")
    browser.see("Log in with token", absent=("api-1",))


def data_without_a_quorum_is_never_shown_as_current():
    log_in(new_token("admin"))
    browser.see("api-1", absent=("Not current",))
    lease = ADMIN.ok("GET", "/v1/locks/leader")["contenders"][0]["session"]
    for pid in PID_B, PID_C:
        os.kill(pid, signal.SIGSTOP)
    try:
        browser.see("No quorum", where="#banner")
        assert browser.count(".live:not(.stale)") == 0
        show("#/nodes/shop/colour", "yellow", "Not current")
        show(f"#/sessions/{lease}", "/leader/", "Not current")
        show("#/", "The ensemble is unavailable", "Member b: unreachable", "disk full", "Not current")
        picture("no-quorum")
    finally:
        for pid in PID_B, PID_C:
            os.kill(pid, signal.SIGCONT)
    browser.see(where="body", absent=("No quorum", "Not current", "unavailable"))


def a_lost_member_is_reported():
    os.kill(PID_A, signal.SIGKILL)
    browser.see("Lost contact with member a", where="#banner")
    assert browser.count(".live:not(.stale)") == 0 and "last updated at" in browser.text()
    picture("lost")


# Each test begins where the previous one has left the browser.
TESTS = (
    a_browser_without_a_certificate_gets_instructions_that_work,
    token_login_keeps_the_requested_page,
    an_upgrade_hold_is_shown,
    a_cut_between_voters_is_explained,
    overview_charts_the_load_and_explains_failures,
    every_page_fits_a_narrow_screen_and_labels_its_controls,
    services_are_searched_and_filtered_by_keyboard,
    instances_say_why_they_fail,
    an_instance_of_a_program_is_drained_and_becomes_suspect,
    hosts_are_drained_and_do_not_look_like_an_outage,
    deregistering_warns_that_an_agent_undoes_it,
    hosts_with_cloud_names_fit_and_show_their_node_checks,
    protection_says_what_lookups_return,
    large_values_are_shortened_and_compared_on_request,
    user_text_stays_text,
    nodes_are_edited_without_lost_updates,
    children_are_paged_created_and_deleted,
    ending_a_lease_passes_its_lock_on,
    rules_and_quotas_are_changed,
    computations_are_exact,
    a_narrow_user_lands_on_their_own_paths,
    a_revoked_token_ends_the_login,
    a_certificate_needs_no_login_and_a_proxy_may_add_a_prefix,
    an_anonymous_client_sees_what_everyone_may_read,
    without_access_control_there_is_no_login,
    data_without_a_quorum_is_never_shown_as_current,
    a_lost_member_is_reported,
)

browser = Browser(PROGRAM)
show, picture = browser.show, browser.save_pictures
try:
    for test in TESTS:
        start = time.monotonic()
        test()
        browser.assert_no_faults()
        print(f"{test.__name__} ok, {time.monotonic() - start:.1f} s", flush=True)
finally:
    browser.close()
