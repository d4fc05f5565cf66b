"""The driver of console_certificate.sh."""
import contextlib
import os
import subprocess
import tempfile

import web
from browser import Browser
from driver import HTTP, case, run, synod

ORIGIN = f"https://{HTTP['a']}"
# Chromium selects a certificate for this origin instead of asking the user.
PREFERENCES = {"profile": {"content_settings": {"exceptions": {"auto_select_certificate": {
    ORIGIN + ",*": {"setting": {"filters": [{}]}}}}}}}


def import_certificate(home: str, user: str) -> None:
    """Follow the instructions of the page for browsers without a certificate."""
    database, packed = os.path.join(home, ".pki", "nssdb"), os.path.join(home, user + ".p12")
    os.makedirs(database)
    for command in (["openssl", "pkcs12", "-export", "-in", user + ".crt", "-inkey", user + ".key", "-out", packed,
                     "-passout", "pass:secret"],
                    ["certutil", "-N", "-d", "sql:" + database, "--empty-password"],
                    ["pk12util", "-i", packed, "-d", "sql:" + database, "-W", "secret"]):
        subprocess.run(command, check=True, cwd=os.path.join(os.environ["ENSEMBLE_PKI"], user))


@case
def a_certificate_logs_in_with_its_own_permissions() -> None:
    synod("put", "-p", "/app/colour", "blue")
    synod("put", "/secret", "hidden")
    with tempfile.TemporaryDirectory() as home:
        import_certificate(home, "ann")
        with contextlib.closing(Browser("chromium", PREFERENCES, home)) as browser:
            browser.load(ORIGIN + "/#/nodes/app/colour")
            browser.see("ann", "Switch user", where="#who")
            browser.press("Edit")
            browser.fill("Data", "green")
            browser.press("Save")
            browser.see("Saved.", where="#news")
            assert web.Client(HTTP["a"], "admin").ok("GET", "/v1/tree/app/colour") == b"green"
            browser.show("#/nodes/secret", "Permission denied", absent=("hidden",))
            browser.assert_no_faults()


run()
