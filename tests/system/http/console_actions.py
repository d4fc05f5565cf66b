"""The driver of console_actions.sh."""
import contextlib
import json
import os
import random
import subprocess
from typing import Any, Iterator

import web
from browser import Browser
from driver import HTTP, case, run, synod
from waiting import wait_until

ADMIN = web.Client(HTTP["a"], "admin")
SEED = int(os.environ.get("SEED", 1))
AREA = "document.querySelector('textarea')"
browser = Browser(os.environ["CHROMIUM"])
show = browser.show


def log_in(user: str) -> str:
    token = synod("user", "token", user, "test").strip()
    browser.fill("Token", token)
    browser.key("Enter")
    browser.see(user, where="#who")
    return token


def news(*texts: str, tone: str = "good") -> None:
    """Wait for the outcome of an action, and dismiss it."""
    browser.see(*texts, where="#news." + tone)
    browser.value("document.querySelector('#news').click()")


@contextlib.contextmanager
def declining() -> Iterator[None]:
    """The body must open a dialog, which is declined."""
    browser.accepts, browser.dialogs = False, []
    yield
    wait_until(lambda: browser.value("true") and browser.dialogs, "a dialog opens")
    browser.accepts = True


@contextlib.contextmanager
def held_requests(method: str) -> Iterator[None]:
    """Requests with this method leave the browser only after the body."""
    browser.value(f"""{{
        const send = fetch, gate = new Promise((resolve) => window.release = () => (window.fetch = send, resolve()));
        window.fetch = async (url, options) => (options?.method === "{method}" && await gate, send(url, options));
    }}""")
    yield
    browser.value("release()")


def value_of(path: str) -> bytes:
    return ADMIN.request("GET", "/v1/tree" + path)[2]


def edit(path: str, old: str, new: str) -> None:
    ADMIN.ok("PUT", f"/v1/tree{path}?parents", old)
    show("#/nodes" + path)
    browser.press("Edit")
    browser.fill("Data", new)


def add_instance(path: str, address: str, **fields: Any) -> None:
    ADMIN.ok("PUT", "/v1/services/" + path, {"address": address, "port": 80, **fields})


def set_rule(subject: str, path: str) -> None:
    browser.fill("User or role", subject)
    browser.fill("Path", path)
    browser.key("Enter")


def random_value(dice: random.Random) -> bytes:
    pieces = ["a", "key: 1", " ", "\t", "\u00e9", "e\u0301", "\u00a0", "\ufeff", "\u2028", "\u0085", "\u202e", "\ufffd",
              "\U0001f469\u200d\U0001f4bb", "&amp;", "</textarea>"]
    pieces += 3 * dice.choice([["\n"], ["\n"], ["\r\n"], ["\r\n"], ["\n", "\r\n"], ["\r"], ["\n", "\0", "\x10"]])
    text = dice.choices(pieces, k=dice.randrange(20))
    text.insert(dice.randint(0, len(text)), "Q")
    return "".join(text).encode(dice.choice(8 * ["utf-8"] + ["utf-16", "utf-16-le"]))


@case
def a_token_logs_in() -> None:
    browser.load(f"https://{HTTP['a']}/")
    log_in("admin")


@case
def saving_changes_only_the_edited_bytes() -> None:
    dice = random.Random(SEED)
    damaged = [b"\x0a\x05web-Q\x10\x0d\x1a\x0d10.0.0.1:8080", b"a: 1\r\nport: 808Q\r\nadded: x\n", b"Q\rb", b"Q\xff"]
    plain = [b"\nQ\n\n", b"a\r\nQ\r\n", b"\xef\xbb\xbfQ"]
    for number, value in enumerate(damaged + plain + [random_value(dice) for _ in range(60)]):
        path, context = f"/random/{number}", (SEED, value)
        ADMIN.ok("PUT", f"/v1/tree{path}?parents", value)
        show("#/nodes" + path, "Download")
        if browser.count("[data-key=edit]") == 0:
            assert value not in plain and "cannot be edited here, because" in browser.text(), context
            if number == 1:
                browser.save_pictures("not-editable")
            continue
        assert value not in damaged, context
        browser.press("Edit")
        browser.press("Save")
        news("Nothing has changed")
        assert value_of(path) == value, context
        browser.press("Edit")
        browser.value(f"((at) => {AREA}.setSelectionRange(at, at + 1))({AREA}.value.indexOf('Q'))")
        browser.ask("Input.insertText", text="Z")
        browser.press("Save")
        news("Saved.")
        assert value_of(path) == value.replace(b"Q", b"Z"), context


@case
def saving_keeps_the_lifetime() -> None:
    lease = ADMIN.ok("POST", "/v1/leases?ttl=3600")["id"]
    for name, lifetime in ("timed", "ttl=3600"), ("leased", f"lease={lease}"):
        ADMIN.ok("PUT", f"/v1/tree/{name}?{lifetime}", "")
        before = ADMIN.ok("GET", f"/v1/tree/{name}?stat")["stat"]
        show("#/nodes/" + name)
        browser.press("Edit")
        browser.fill("Data", '{"a": 1,}')
        browser.press("Save")
        news("Saved.")
        assert "not valid JSON" in browser.question
        after = ADMIN.ok("GET", f"/v1/tree/{name}?stat")["stat"]
        assert (after["kind"], after["owner"]) == (before["kind"], before["owner"]), after


@case
def typed_text_survives_links_and_the_end_of_a_login() -> None:
    edit("/draft", "old", "typed")
    browser.press("History")
    browser.see("You have unsaved changes: /draft", where="#unsaved")
    browser.save_pictures("unsaved")
    with declining():
        browser.value("setTimeout(() => location.reload())")
    assert browser.dialogs == ["beforeunload"]
    browser.press("/draft")
    with declining():
        browser.press("Cancel")
    synod("user", "revoke", browser.value("Object.values(sessionStorage)[0]").split()[1])
    browser.see("You were logged out")
    synod("access", "grant", "bob", "read,write", "/draft")
    log_in("bob")
    browser.see("old", "Edit")
    assert browser.count("textarea") == 0 and browser.text("#unsaved") == ""
    browser.press("Log out")
    log_in("admin")
    browser.wait(f"{AREA}?.value === 'typed'")
    with held_requests("PUT"):
        browser.press("Save")
        browser.wait("document.querySelector('form[aria-busy] textarea') !== null")
        browser.fill("Data", "typed later")
    news("except for what you have typed since", tone="warn")
    assert value_of("/draft") == b"typed"
    browser.press("Save")
    news("Saved.")
    assert value_of("/draft") == b"typed later"
    browser.press("Edit")
    browser.dialogs = []
    browser.load(f"https://{HTTP['a']}/#/")
    assert browser.dialogs == []


@case
def a_conflict_shows_the_other_change() -> None:
    edit("/shared", "a: 1\nb: 1", "a: 2\nb: 1")
    ADMIN.ok("PUT", "/v1/tree/shared", "a: 1\nb: 3")
    browser.press("Save")
    browser.see("another client has changed the node", "- b: 1", "+ b: 3")
    browser.save_pictures("conflict")
    with declining():
        browser.press("Save")
    assert value_of("/shared") == b"a: 1\nb: 3"
    ADMIN.ok("DELETE", "/v1/tree/shared")
    browser.press("Save")
    browser.see("the node has been deleted")
    browser.press("Save")
    news("Saved.")
    assert value_of("/shared") == b"a: 2\nb: 1"


@case
def a_lost_response_is_no_conflict() -> None:
    for path, final in ("/lost/same", "new"), ("/lost/other", "newer"):
        edit(path, "old", "new")
        browser.lost_method = "PUT"
        browser.ask("Fetch.enable", patterns=[{"requestStage": "Response"}])
        browser.press("Save")
        news("may or may not have been made", tone="bad")
        browser.ask("Fetch.disable")
        assert value_of(path) == b"new"
        browser.fill("Data", final)
        browser.press("Save")
        news("Saved.")
        assert value_of(path) == final.encode()


@case
def a_double_click_undrains_one_host() -> None:
    for number in 1, 2:
        add_instance(f"pair/{number}", f"10.0.1.{number}")
        ADMIN.ok("PUT", f"/v1/host-drains/10.0.1.{number}")
    show("#/hosts?search=pair", "10.0.1.2")
    browser.focus("button", "Undrain")
    box = browser.value("document.activeElement.getBoundingClientRect().toJSON()")

    def click(count: int) -> None:
        for kind in "mousePressed", "mouseReleased":
            browser.ask("Input.dispatchMouseEvent", type=kind, x=box["x"] + box["width"] / 2, y=box["y"] + 5,
                        button="left", clickCount=count)

    browser.dialogs = []
    with held_requests("DELETE"):
        click(1)
        assert browser.count("button[aria-busy]") == 1 and "10.0.1.1" in browser.question
    news("Undrained 10.0.1.1.")
    browser.see("10.0.1.2", where="tbody tr")
    assert browser.value("document.activeElement.closest('tr').dataset.key") == "10.0.1.1"
    click(2)
    assert browser.dialogs == ["confirm"]
    assert [host["state"] for host in ADMIN.ok("GET", "/v1/hosts?search=pair")["hosts"]] == ["draining", "passing"]


@case
def drains_warn_of_surprising_effects() -> None:
    show("#/services/pair/2", "Host 10.0.1.2 is drained")
    browser.press("Drain")
    news("Drained.")
    browser.press("Undrain")
    news("Host 10.0.1.2 is drained, so lookups still omit", tone="warn")
    show("#/services/pair/1", "This instance is passing")
    browser.press("Drain")
    browser.see("This instance is draining")
    browser.save_pictures("last-instance")
    news("Lookups now return no instance of: pair", tone="warn")
    assert browser.value("document.activeElement.innerText") == "Undrain"
    browser.key("Enter")
    news("Undrained.")
    ADMIN.ok("DELETE", "/v1/host-drains/10.0.1.2")


@case
def rules_are_refused_and_warned_of_as_by_the_command() -> None:
    show("#/permissions", "Set a rule")
    for subject, path, text in (("bob", "/draft ", "ends with a space"), ("bob ", "/draft", "ends with a space"),
                                ("bob", "/synod/access", "no effect")):
        set_rule(subject, path)
        news(text, tone="bad")
    set_rule("bbo", "/draft")
    news("No password, token or role has this name", tone="warn")
    synod("access", "grant", "bob", "admin", "/team")
    set_rule("bob", "/team/a")
    browser.see("bob at /team/a")
    browser.save_pictures("rule-warning")
    news("Other rules still give bob", tone="warn")
    browser.press("Log out")
    log_in("bob")
    set_rule("ann", "/team/b")
    news("now gives read")
    browser.see("ann at /team/b", "Remove")
    browser.press("Remove")
    browser.see("No rule applies")
    browser.press("Log out")
    log_in("admin")


@case
def a_quota_keeps_the_limits_that_are_not_typed() -> None:
    synod("quota", "set", "/lost", "--nodes", "1", "--soft", "50")
    show("#/quotas", "3 of 1 (300%)")
    browser.fill("Path", "/lost")
    browser.fill("Data limit", "64MB")
    browser.key("Enter")
    browser.see("of 64.0 MiB", "3 of 1", "50%")
    browser.fill("Node limit", "none")
    browser.key("Enter")
    browser.see("3, no limit", "of 64.0 MiB")


@case
def an_instance_that_never_passed_needs_attention() -> None:
    show("#/", "None is failing", absent=("Lookups return no instance",))
    program = subprocess.Popen(["synod", "register", "fresh", "--id", "one", "--address", "10.0.3.1", "--port", "80",
                                "--check", "cmd:exit 2"], stderr=subprocess.DEVNULL)
    try:
        browser.see("1 needs attention", "Lookups return no instance of: fresh", "exit code 2")
        browser.save_pictures("bad-deployment")
        show("#/hosts?search=starting", "10.0.3.1", "None of its instances is passing", absent=("10.0.1.1",))
        assert browser.count("main .good") == 0
    finally:
        program.terminate()
        program.wait()


@case
def a_search_links_to_what_it_found() -> None:
    add_instance("racks/bad", "10.0.4.1", state="critical", metadata={"rack": "r70"})
    add_instance("racks/good", "10.0.4.2", zone="eu-a", metadata={"rack": "r7"})
    for search in "rack%3Dr7", "zone%3Deu-a", "racks+rack%3Dr7":
        show("#/services?search=" + search, "racks", "good", absent=("bad", "pair"))
        assert browser.text(".toolbar:has(.toggle)") == "1 passing"
    browser.save_pictures("search")
    browser.press("racks")
    browser.see("10.0.4.2", absent=("bad", "critical"))
    show("#/services?search=racks", "bad")
    show("#/hosts?search=critical", "10.0.4.1", absent=("10.0.4.2",))


@case
def differences_are_minimal_or_say_that_they_are_not() -> None:
    lines = [f"line {number}" for number in range(1500)]
    for version in lines, [lines[0], "second", *lines[2:1489], "late", *lines[1490:]]:
        ADMIN.ok("PUT", "/v1/tree/long", "\r\n".join(version))
    show("#/history/long", "+ late", "removes 0 lines and adds 1,500 lines", absent=("\\u000d",))
    assert [browser.count(".change:first-child ." + kind) for kind in ("removed", "added")] == [2, 2]
    browser.save_pictures("difference")
    for letter in "ab":
        ADMIN.ok("PUT", "/v1/tree/unlike", "\n".join(f"{letter}{number}" for number in range(9000)))
    show("#/history/unlike", "differ too much", "removes 9,000 lines and adds 9,000 lines")
    dice = random.Random(SEED)
    pairs = [[dice.choices("abcd", k=dice.randrange(25)) for _ in "ab"] for _ in range(500)]
    results = browser.value(f"""import('./console/core/diff.js').then(
        (m) => {json.dumps(pairs)}.map(([a, b]) => m.diffLines(a.join('\\n'), b.join('\\n')).lines))""")
    for (a, b), result in zip(pairs, results):
        longest = [0] * (len(b) + 1)  # the common subsequence with each prefix of b
        for item in a:
            previous = longest[:]
            for j, other in enumerate(b):
                longest[j + 1] = previous[j] + 1 if item == other else max(longest[j], previous[j + 1])
        assert [[line for sign, line in result if sign != left_out] for left_out in "+-"] == [a, b], (a, b)
        assert len(result) == len(a) + len(b) - longest[-1], (a, b)


@case
def long_lists_say_what_they_omit_and_keep_their_page() -> None:
    show("#/changes/burst", "Watching for changes")
    ADMIN.ok("POST", "/v1/txn", {"then": [
        {"op": "put", "path": "/burst" + f"/{number:03}" * (number > 0), "data": ""} for number in range(300)]})
    browser.see("Only the newest 200 of 300 changes")
    show("#/nodes/burst", "050")
    browser.press("Next")
    browser.see("051", "Page 2")
    assert browser.value("document.querySelector('.children tbody tr').getBoundingClientRect().top") >= 0
    browser.load(browser.value("location.href"))
    browser.see("051", absent=("050",))
    with declining():
        browser.press("Delete node")
    assert browser.question == "Delete /burst with its 299 children and all below?"


@case
def a_lock_delay_and_the_client_of_a_lease_are_shown() -> None:
    holder, waiter = (ADMIN.ok("POST", "/v1/leases?ttl=3600&name=" + name)["id"] for name in ("first", "second"))
    ADMIN.ok("PUT", f"/v1/locks/job?lease={holder}&delay=600")
    session = ADMIN.ok("PUT", "/v1/session/create", {"Name": "primary", "TTL": "1h", "LockDelay": "60s"})["ID"]
    ADMIN.ok("PUT", f"/v1/kv/db?acquire={session}", "x")
    for lock in "job", "db":
        ADMIN.ok("PUT", f"/v1/locks/{lock}?lease={waiter}&wait=0.01")
    show("#/locks", "holding", "Since", "waiting #1", absent=("delay",))
    consul_lease = ADMIN.ok("GET", "/v1/locks/db")["contenders"][0]["session"]
    for lease, whose, delay in (holder, "first, user admin", "10 min"), (consul_lease, 'session "primary"', "60 s"):
        show(f"#/sessions/{lease}")
        browser.press("End lease")
        news("has ended")
        assert whose in browser.question, browser.question
        show("#/locks", "Lock delay: nobody gets it for " + delay)
    ADMIN.ok("PUT", "/v1/tree/jobs/nightly?parents", "the stored value")
    pod = "checkout-frontend-7c9f8d6b5-x2k4q.production.svc.cluster.local"
    ADMIN.ok("PUT", f"/v1/locks/jobs/nightly?lease={ADMIN.ok('POST', '/v1/leases?ttl=3600&name=' + pod)['id']}", pod)
    browser.see(pod)
    browser.save_pictures("lock-delay")
    browser.resize(1280, 900)
    assert browser.value("((e) => e.scrollWidth <= e.clientWidth)(document.querySelector('main .scroll'))")
    for path, *texts in ("/jobs/nightly", "the stored value", "while it is locked"), ("/jobs", "nightly"):
        show("#/nodes" + path, *texts)
        with declining():
            browser.press("Delete node")
        assert f"lose their locks: /jobs/nightly ({pod})" in browser.question, browser.question


@case
def the_lease_of_a_ttl_check_names_its_instance() -> None:
    synod("service", "add", "cron", "--id", "one", "--address", "10.0.5.1", "--port", "80", "--check", "ttl:3600s")
    synod("service", "report", "cron", "one", "passing")
    show("#/sessions?search=TTL+check", "TTL check")
    browser.press(browser.text("td[data-key=ID]"))
    browser.see("TTL check of", "cron/one")
    with declining():
        browser.press("End lease")
    assert "fails the TTL check of cron/one" in browser.question


@case
def a_blocked_page_does_not_time_out() -> None:
    assert browser.value("""import('./console/core/api.js').then(async (m) => {
        const signal = m.timeout(1000), end = performance.now() + 1200;
        while (performance.now() < end);
        await new Promise((resolve) => setTimeout(resolve));
        return !signal.aborted && await new Promise((resolve) => signal.onabort = () => resolve(true));
    })""")
    assert browser.value("import('./console/core/format.js').then((m) => m.duration(150e3))") == "2 min 30 s"


@case
def an_undrain_says_what_stays_out_of_service() -> None:
    add_instance("twice/one", "10.0.6.1")
    for target in "drains/twice/one", "host-drains/10.0.6.1":
        ADMIN.ok("PUT", "/v1/" + target)
    show("#/", "Lookups return no instance of")
    assert browser.count(".notice a[href='#/services/twice']") == 1
    browser.save_pictures("empty-service")
    show("#/hosts/10.0.6.1", "omitted (draining)")
    browser.save_pictures("lookup")
    browser.press("Undrain")
    news("Lookups still omit 1 instance on 10.0.6.1", tone="warn")
    stopping, crashing = programs = [subprocess.Popen(
        ["synod", "register", name, "--id", "one", "--address", "10.0.6.2", "--port", "80", "--drain", "600",
         "--session-timeout", timeout], stderr=subprocess.DEVNULL)
        for name, timeout in (("stopping", "60"), ("crashing", "3"))]
    try:
        show("#/services/stopping/one", "Lookups return it")
        stopping.terminate()
        browser.see("Its own program is draining it", "Lookups omit it", absent=("Undrain",))
        show("#/services/crashing/one", "Lookups return it")
        browser.press("Drain")
        news("Drained.", tone="warn")
        crashing.kill()
        browser.see("This instance is silent")
        browser.press("Undrain")
        news("its record is now deleted", tone="warn")
        assert "delete its record" in browser.question
    finally:
        for program in programs:
            program.kill()
            program.wait()


@case
def names_with_outer_spaces_are_refused_or_marked() -> None:
    ADMIN.ok("PUT", "/v1/tree/spaces/%20?parents", "")
    show("#/nodes/spaces?prefix=a%2Fb", "A name cannot contain")
    show("#/nodes/spaces", "\u201c \u201d")
    browser.fill("New child", "db_url ")
    browser.key("Enter")
    news("ends with a space", tone="bad")
    show("#/permissions", "Set a rule")
    browser.fill("User", "web ")
    browser.key("Tab")
    browser.ask("Input.insertText", text="/spaces")
    browser.key("Enter")
    browser.see("ends with a space")


@case
def edit_shows_the_current_value_and_a_failed_save_says_so() -> None:
    edit("/again", "first", "first")
    ADMIN.ok("PUT", "/v1/tree/again", "second")
    browser.see("second")
    browser.press("Edit")
    browser.wait(f"{AREA}.value === 'second'")
    browser.fill("Data", "third")
    browser.value("""{
        const send = fetch, body = '{"error": "NO_QUORUM", "message": "no quorum"}';
        window.fetch = async (url, options) =>
            options.method === "PUT" ? (window.fetch = send, new Response(body, {status: 503})) : send(url, options);
    }""")
    browser.press("Save")
    news("may not have been saved", tone="bad")
    browser.press("Save")
    news("Saved.")


@case
def a_quoted_search_survives_the_link_to_a_service() -> None:
    add_instance("fleet/one", "10.0.7.1", metadata={"owner": "Core fleet ops"})
    show("#/services?search=owner%3D%22Core+fleet+ops%22", "fleet")
    browser.press("fleet")
    browser.see("10.0.7.1")


@case
def a_quota_that_cannot_be_read_is_not_denied() -> None:
    synod("access", "grant", "carol", "read", "/lost/same")
    browser.press("Log out")
    log_in("carol")
    show("#/quotas", "A quota above those paths", absent=("There are no quotas",))


@case
def no_page_has_thrown_an_exception() -> None:
    browser.assert_no_faults()


with contextlib.closing(browser):
    run(in_order=True)
