"""The console in a real browser: python3 console.py BROWSER http://HOST:PORT SYNOD [DIRECTORY for pictures]"""
import base64
import http.server
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

PROGRAM, ADDRESS, SYNOD = sys.argv[1:4]
PICTURES = sys.argv[4] if len(sys.argv) > 4 else None


class Browser:
    """One page, spoken with over two pipes (the DevTools protocol).  WHO, a name and a password, logs in when asked."""

    def __init__(self, who=None):
        self.who = who
        to_browser, self.out = os.pipe()
        self.into, from_browser = os.pipe()

        def take_pipes():
            # Copies first: either end may have one of the two numbers.
            ends = os.dup(to_browser), os.dup(from_browser)
            os.dup2(ends[0], 3)
            os.dup2(ends[1], 4)

        # A new profile keeps the developer's own out of the test; Chromium refuses remote debugging without one.
        self.profile = tempfile.mkdtemp(prefix="synod-browser-")
        options = ["--headless", "--user-data-dir=" + self.profile, "--remote-debugging-pipe", "--window-size=1300,900",
                   "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update",
                   "--disable-sync", "--disable-quic", "--disable-extensions", "--password-store=basic"]
        if os.geteuid() == 0:
            options.append("--no-sandbox")  # Chromium does not start as root with its sandbox
        self.process = subprocess.Popen([PROGRAM, *options], close_fds=False, preexec_fn=take_pipes)
        os.close(to_browser)
        os.close(from_browser)
        self.number, self.session, self.rest, self.faults = 0, None, b"", []
        target = self.ask("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.ask("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for part in "Page", "Runtime", "Log":
            self.ask(part + ".enable")
        if who:
            self.ask("Fetch.enable", handleAuthRequests=True)

    def tell(self, method, **parameters):
        self.number += 1
        os.write(self.out, json.dumps({"id": self.number, "sessionId": self.session, "method": method,
                                       "params": parameters}).encode() + b"\0")

    def react(self, event, parameters):
        if event == "Page.javascriptDialogOpening":
            self.tell("Page.handleJavaScriptDialog", accept=True)
        elif event == "Fetch.requestPaused":
            self.tell("Fetch.continueRequest", requestId=parameters["requestId"])
        elif event == "Fetch.authRequired":
            self.tell("Fetch.continueWithAuth", requestId=parameters["requestId"], authChallengeResponse={
                "response": "ProvideCredentials", "username": self.who[0], "password": self.who[1]})
        elif event in ("Runtime.exceptionThrown", "Log.entryAdded"):
            self.faults.append(parameters)

    def ask(self, method, **parameters):
        self.number += 1
        number = self.number
        message = {"id": number, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.out, json.dumps(message).encode() + b"\0")
        while True:
            while b"\0" not in self.rest:
                piece = os.read(self.into, 1 << 20)
                assert piece, "the browser has ended"
                self.rest += piece
            text, self.rest = self.rest.split(b"\0", 1)
            answer = json.loads(text)
            if answer.get("id") == number:
                assert "error" not in answer, answer
                return answer["result"]
            self.react(answer.get("method"), answer.get("params"))

    def value(self, expression):
        result = self.ask("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in result, result
        return result["result"].get("value")

    def wait(self, expression):
        for _ in range(600):
            if self.value(expression):
                return
            time.sleep(0.05)
        raise AssertionError(expression + "\n" + self.value("document.body.innerText"))

    # As soon as it is there: a page that is shown anew has none for a moment.
    def press(self, text):
        self.wait("(b => b && (b.click(), true))([...document.querySelectorAll('button')]"
                  ".find((b) => b.innerText === %s))" % json.dumps(text))

    def show(self, page, text):
        self.ask("Page.navigate", url=ADDRESS + "/" + page)
        self.wait("document.querySelector('main')?.innerText.includes(%s)" % json.dumps(text))
        if PICTURES:
            picture = self.ask("Page.captureScreenshot")["data"]
            name = "".join(c if c.isalnum() else "-" for c in page) + ".png"
            with open(os.path.join(PICTURES, name), "wb") as file:
                file.write(base64.b64decode(picture))

    def end(self):
        self.process.terminate()
        self.process.wait()
        shutil.rmtree(self.profile, ignore_errors=True)


def synod(*words):
    return subprocess.run([SYNOD, *words], stdout=subprocess.PIPE, check=True).stdout.decode()


class Proxy(http.server.BaseHTTPRequestHandler):
    """Has the console below /ensemble/."""

    def do_GET(self):
        assert self.path.startswith("/ensemble/"), self.path
        with urllib.request.urlopen(ADDRESS + self.path[len("/ensemble"):]) as answer:
            self.send_response(answer.status)
            self.send_header("Content-Type", answer.headers["Content-Type"])
            self.end_headers()
            self.wfile.write(answer.read())

    def log_message(self, *words):
        pass


NAME = "<img src=x onerror=alert(1)>"
synod("set", "-p", "/shop/colour", "blue")
synod("set", "/shop/colour", "green")
synod("set", "/shop/" + NAME, "</textarea><script>document.title='gone'</script>")
synod("set", "-p", "/100%/" + "long-name-" * 25, "")
synod("set", "/lines", "one\r\ntwo")
for i in range(250):
    synod("create", "-p", "/many/%03d" % i)
browser = Browser()
try:
    browser.show("#/members", "Leader: ")
    proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
    threading.Thread(target=proxy.serve_forever, daemon=True).start()
    browser.ask("Page.navigate", url="http://127.0.0.1:%d/ensemble/" % proxy.server_port)
    browser.wait("document.querySelector('main')?.innerText.includes('Leader: ')")
    proxy.shutdown()
    browser.show("#/nodes/shop", NAME)
    browser.value("[...document.querySelectorAll('td a')].find((a) => a.innerText.includes('img')).click()")
    browser.wait("document.querySelector('textarea')?.value.startsWith('</textarea>')")
    assert browser.value("document.images.length") == 0 and "gone" not in browser.value("document.title")

    # Written, refused where somebody was faster, and what it was before.
    browser.show("#/nodes/shop/colour", "persistent")
    browser.wait("document.querySelector('textarea')?.value === 'green'")
    save = "document.querySelector('textarea').value = '%s'; document.querySelector('form').requestSubmit()"
    browser.value(save % "red")
    browser.wait("document.querySelector('#news').innerText === 'Saved.'")
    assert synod("get", "/shop/colour").strip() == "red"
    shown = "document.querySelector('main').innerText.includes('version %d,') && document.querySelector('textarea')?.value === '%s'"
    browser.wait(shown % (2, "red"))
    browser.value("document.querySelector('form button').focus()")  # who has no mouse stays where he is
    browser.value(save % "pink")
    browser.wait(shown % (3, "pink") + " && document.activeElement.innerText === 'Save'")
    synod("set", "/shop/colour", "white")
    browser.value(save % "black")
    browser.wait("document.querySelector('#news').innerText.includes('a condition failed')")
    assert synod("get", "/shop/colour").strip() == "white"
    browser.value("document.querySelector('details').open = true")
    browser.wait("document.querySelectorAll('.added').length === 5")

    browser.show("#/nodes/lines", "persistent")
    browser.wait("document.querySelector('textarea')?.value === 'one\\ntwo'")
    browser.value(save % "three\\nfour")
    browser.wait("document.querySelector('textarea')?.value === 'three\\nfour'")
    browser.wait("document.querySelector('#news').innerText === 'Saved.'")
    assert synod("get", "/lines").startswith("three\r\nfour")

    # A long name leaves room for what stands beside it; the address was typed by hand, as the next one.
    browser.show("#/nodes/100%", "1 child,")
    assert browser.value("document.querySelector('.scroll').scrollWidth <= document.querySelector('.scroll').clientWidth")
    browser.value("document.querySelector('.skip').click()")
    assert browser.value("document.activeElement.id + location.hash") == "main#/nodes/100%"
    browser.show("#/", "Leader: ")

    browser.show("#/nodes/many", "199")
    browser.press("Show more")
    browser.wait("document.querySelector('main').innerText.includes('249')")
    browser.press("Delete node")
    browser.wait("location.hash === '#/nodes/'")
    assert "many" not in synod("ls", "/")

    browser.show("#/changes", "Watching for changes")
    synod("set", "/shop/colour", "yellow")
    browser.wait("document.querySelector('tbody')?.innerText.includes('yellow')")
    browser.show("#/locks", "no locks")
    browser.show("#/sessions", "session")
    browser.show("#/services", "No services")
    synod("put", "-p", "/services/web/good", '{"address": "10.0.0.1", "port": 80}')
    synod("put", "/services/web/broken", "{")
    browser.show("#/services/web", "Malformed records (not listed): 1")
    browser.show("#/services", "1 of 2 not passing, 1 malformed")
    for path, body in (("services/api/api-1", {"port": 8080, "checks": [{"kind": "ttl", "name": "Worker", "ttl_ms": 600000}]}),
                       ("services/api/api-2", {"port": 8081, "checks": [{"kind": "external", "status": "passing"}]}),
                       ("reports/api/api-1", {"status": "critical", "output": "<b>disk full</b>"}),
                       ("drains/api/api-2", {"reason": "kernel upgrade"})):
        urllib.request.urlopen(urllib.request.Request(f"{ADDRESS}/v1/{path}", json.dumps(body).encode(), method="PUT")).close()
    browser.show("#/services/api", "<b>disk full</b>")
    browser.wait("document.querySelector('main').innerText.includes('kernel upgrade')")
    unnamed = "[...document.querySelectorAll('input, textarea, button')].filter((e) => !e.ariaLabel && !e.innerText).length"
    browser.show("#/nodes/shop/colour", "persistent")
    assert browser.value(unnamed) == 0
    assert all("412" in json.dumps(fault) for fault in browser.faults), browser.faults
finally:
    browser.end()

# In a closed ensemble each sees what he may, and is offered only what he may do.
for name, right, path in ("ann", "admin", "/"), ("bob", "read,watch", "/shop"):
    subprocess.run([SYNOD, "user", "add", name], input=b"correct horse", stdout=subprocess.DEVNULL, check=True)
    synod("access", "grant", name, right, path)
synod("access", "enable")
os.environ.update(SYNOD_USER="ann", SYNOD_PASSWORD="correct horse")
controls = "[...document.querySelectorAll('main button, textarea:not([readonly])')].map((e) => e.innerText || e.ariaLabel).join()"
for name, all_controls in ("bob", ""), ("ann", "Data,Save,Create child,Delete node"):
    # The first look at a password takes long where much else is done, and the page waits for ten seconds only.
    subprocess.run([SYNOD, "--timeout", "120", "get", "/shop/colour"], env=dict(os.environ, SYNOD_USER=name),
                   stdout=subprocess.DEVNULL, check=True)
    browser = Browser((name, "correct horse"))
    try:
        browser.show("#/members", "Leader: ")
        browser.wait("document.querySelector('#who').innerText === '%s'" % name)
        browser.show("#/nodes/shop/colour", "persistent")
        browser.wait("document.querySelector('textarea')?.value === 'yellow'")
        assert browser.value(controls) == all_controls, browser.value(controls)
        browser.show("#/nodes/", "Permission denied" if name == "bob" else "shop")
        if name == "bob":  # who may not know for a while is told that he has missed something
            browser.show("#/changes/shop", "Watching for changes")
            for right in "none", "read,watch":
                synod("access", "grant", "bob", right, "/shop/colour")
                synod("set", "/shop/colour", "yellow")
            browser.wait("document.querySelector('main').innerText.includes('were missed')")
            # A watch that loses the permission on its own path ends, and the page shows why.
            synod("access", "grant", "bob", "none", "/shop")
            browser.wait("document.querySelector('main .bad')?.innerText.includes('permissions on /shop')")
    finally:
        browser.end()
print("console ok")
