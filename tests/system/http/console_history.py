"""The console's history tab and its restore page, for the users of http_versions.py."""
import contextlib
import os
import urllib.parse

import web
from browser import Browser
from driver import HTTP, case, run, synod

ADMIN = web.Client(HTTP["a"], "admin")
MARKUP = "<img src=x onerror=alert(1)>"
URL = "postgres://db-%d.internal:5432/shop?pool=20"
browser = Browser(os.environ["CHROMIUM"])


def log_in(user: str) -> None:
    browser.load(f"https://{HTTP['a']}/#/login")
    browser.fill("Token", synod("user", "token", user, "browser").strip())
    browser.key("Enter")
    browser.see(user, where="#who")


def put(name: str, value: str | bytes) -> None:
    ADMIN.ok("PUT", f"/v1/tree/config/shop/{urllib.parse.quote(name)}?parents", value)


def value_of(name: str) -> bytes | None:
    status, _, data = ADMIN.request("GET", "/v1/tree/config/shop/" + urllib.parse.quote(name))
    return data if status == 200 else None


@case
def a_change_shows_its_author_and_the_changed_words() -> None:
    put(MARKUP, MARKUP)
    for number in 1, 2:
        put("db", URL % number)
    ADMIN.ok("DELETE", "/v1/versions/config/nothing")  # only stored versions remain
    log_in("ann")
    browser.show("#/history/config/shop/db", "modified by admin", "created by admin", "- " + URL % 1, "+ " + URL % 2)
    assert [browser.text(f".{kind} mark") for kind in ("removed", "added")] == ["1", "2"] and browser.count("mark") == 2


@case
def a_version_is_restored_only_as_previewed() -> None:
    browser.press("Restore the node")
    browser.see("will update 1 node", "- " + URL % 2, "+ " + URL % 1)
    put("db", URL % 3)
    browser.press("Restore")
    browser.see("Nothing was restored", where="#news")
    browser.see("- " + URL % 3)
    assert value_of("db") == (URL % 3).encode()
    browser.press("Restore")
    browser.see("modified by ann")
    assert value_of("db") == (URL % 1).encode()


@case
def a_subtree_gets_its_deleted_children_back() -> None:
    ADMIN.ok("POST", "/v1/txn", {"then": [{"op": "delete", "path": "/config/shop/" + MARKUP},
                                          {"op": "put", "path": "/config/shop/db", "data": URL % 9},
                                          {"op": "put", "path": "/config/shop/debug", "data": "on"}]})
    browser.show("#/history/config/shop", absent=(MARKUP,))
    browser.press("Include descendants")
    browser.see(f"deleted /config/shop/{MARKUP} by admin", "- " + MARKUP)
    assert browser.count("img") == 0
    browser.save_pictures("history")
    browser.press("Restore the subtree")
    browser.see("update 1 node, recreate 1 and delete 1", "+ " + MARKUP, "- on")
    assert browser.count("img") == 0 and value_of(MARKUP) is None
    browser.save_pictures("restore")
    browser.press("Restore")
    browser.see("Restored 3 nodes", where="#news")
    assert [value_of(name) for name in (MARKUP, "db", "debug")] == [MARKUP.encode(), (URL % 1).encode(), None]
    browser.press("Older")
    browser.see(f"created /config/shop/{MARKUP} by admin", absent=("by ann",))


@case
def a_forgotten_value_leaves_the_open_page() -> None:
    for value in "hunter2", "rotated":
        put("key", value)
    browser.show("#/history/config/shop/key", "hunter2")
    ADMIN.ok("DELETE", "/v1/versions/config/shop/key")
    browser.see("no longer kept", "rotated", absent=("hunter2",))
    browser.press("Restore the node")
    browser.see("no longer kept", absent=("hunter2", "will update"))


@case
def the_tab_offers_only_what_the_user_may_do() -> None:
    put("db", URL % 4)
    for user, shown, absent in ("cat", "by admin", ()), ("bob", "need the permission history", ("by admin", URL % 9)):
        browser.press("Log out")
        log_in(user)
        browser.show("#/history/config/shop/db", shown, URL % 4, absent=("Restore", *absent))


@case
def admin_includes_history_which_the_rule_editor_offers() -> None:
    browser.press("Log out")
    log_in("admin")
    browser.show("#/history/config/shop/db", "Versions of /config are kept", "Restore the node")
    browser.show("#/permissions")
    browser.focus("input", "history")
    browser.assert_no_faults()


with contextlib.closing(browser):
    run(in_order=True)
