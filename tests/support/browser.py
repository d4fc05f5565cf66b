"""Drives one page of a headless Chromium through the DevTools protocol, over two pipes."""
import base64
import json
import os
import shutil
import subprocess
import tempfile

from waiting import retry, wait_until

KEYS = {"Enter": (13, "\r"), "Tab": (9, ""), "/": (191, "/")}


class Navigated(Exception):
    """The document was replaced while it was answering a request."""


class Browser:
    """`faults` collects exceptions and log entries, and `password_dialogs` counts the browser's own login dialogs."""

    def __init__(self, program, preferences=None, home=None):
        to_browser, self.out = os.pipe()
        self.into, from_browser = os.pipe()

        def take_pipes():
            # Copies first: either end may have one of the two numbers.
            ends = os.dup(to_browser), os.dup(from_browser)
            os.dup2(ends[0], 3)
            os.dup2(ends[1], 4)

        # A new profile keeps the developer's own out of the test; Chromium refuses remote debugging without one.
        self.profile = tempfile.mkdtemp(prefix="synod-browser-")
        if preferences:
            os.mkdir(os.path.join(self.profile, "Default"))
            with open(os.path.join(self.profile, "Default", "Preferences"), "w") as file:
                json.dump(preferences, file)
        self.log = tempfile.TemporaryFile("w+", errors="replace")
        options = ["--headless", "--user-data-dir=" + self.profile, "--remote-debugging-pipe", "--disable-gpu",
                   "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
                   "--disable-quic", "--disable-extensions", "--password-store=basic"]
        if os.geteuid() == 0:
            options.append("--no-sandbox")  # Chromium does not start as root with its sandbox
        self.process = subprocess.Popen([program, *options], close_fds=False, preexec_fn=take_pipes,
                                        stderr=self.log, env={**os.environ, "HOME": home} if home else None)
        os.close(to_browser)
        os.close(from_browser)
        self.number, self.session, self.rest = 0, None, b""
        self.faults, self.password_dialogs, self.dialog_text, self.question = [], 0, "", ""
        self.accepts, self.dialogs = True, []  # the response to dialogs, and the types of those that have opened
        self.lost_method = None  # while Fetch is enabled for responses, those to this method are lost
        target = self.ask("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.ask("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for part in "Page", "Runtime", "Log":
            self.ask(part + ".enable")
        self.ask("Security.setIgnoreCertificateErrors", ignore=True)  # the test's own CA is not installed
        self.resize(1300, 900)

    def close(self):
        self.process.terminate()
        self.process.wait()
        shutil.rmtree(self.profile, ignore_errors=True)

    def read_log(self):
        self.log.seek(0)
        return self.log.read()[-3000:]

    def tell(self, method, **parameters):
        self.number += 1
        message = {"id": self.number, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.out, json.dumps(message).encode() + b"\0")
        return self.number

    def react(self, event, parameters):
        if event == "Page.javascriptDialogOpening":
            self.question = parameters["message"]
            self.dialogs.append(parameters["type"])
            self.tell("Page.handleJavaScriptDialog", accept=self.accepts, promptText=self.dialog_text)
        elif event == "Fetch.requestPaused" and parameters["request"]["method"] == self.lost_method:
            self.tell("Fetch.failRequest", requestId=parameters["requestId"], errorReason="ConnectionReset")
        elif event == "Fetch.requestPaused":
            self.tell("Fetch.continueRequest", requestId=parameters["requestId"])
        elif event == "Fetch.authRequired":
            self.password_dialogs += 1
            self.tell("Fetch.continueWithAuth", requestId=parameters["requestId"],
                      authChallengeResponse={"response": "CancelAuth"})
        elif event in ("Runtime.exceptionThrown", "Log.entryAdded"):
            self.faults.append(parameters)

    def ask(self, method, **parameters):
        number = self.tell(method, **parameters)
        while True:
            while b"\0" not in self.rest:
                piece = os.read(self.into, 1 << 20)
                assert piece, "the browser has ended: " + self.read_log()
                self.rest += piece
            text, self.rest = self.rest.split(b"\0", 1)
            answer = json.loads(text)
            if answer.get("id") == number:
                if "navigated" in answer.get("error", {}).get("message", ""):
                    raise Navigated(answer)
                assert "error" not in answer, answer
                return answer["result"]
            self.react(answer.get("method"), answer.get("params"))

    def value(self, expression):
        result = self.ask("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in result, result
        return result["result"].get("value")

    def wait(self, expression):
        wait_until(lambda: self.value(expression), lambda: f"{expression}\n{self.text('body')}\n{self.faults[-3:]}", 60)

    def text(self, selector="main"):
        return self.value(f"document.querySelector({json.dumps(selector)})?.innerText ?? ''")

    def count(self, selector):
        return self.value(f"document.querySelectorAll({json.dumps(selector)}).length")

    def see(self, *texts, where="main", absent=()):
        """Wait until the element `where` shows all of `texts` and none of `absent`."""
        self.wait(f"((text) => text !== undefined && {json.dumps(texts)}.every((part) => text.includes(part)) && "
                  f"!{json.dumps(absent)}.some((part) => text.includes(part)))"
                  f"(document.querySelector({json.dumps(where)})?.innerText)")

    def load(self, url):
        """Load a new document, also if only the fragment differs."""
        self.value("window.isOld = true")
        is_same_document = "loaderId" not in self.ask("Page.navigate", url=url)
        if is_same_document:
            self.ask("Page.reload")
        retry(lambda: self.wait("!window.isOld && document.readyState === 'complete'"), Navigated)

    def show(self, fragment, *texts, absent=()):
        """Open a page of the console, and wait until it has loaded `texts`."""
        self.value(f"""new Promise((resolve) => {{
            if (location.hash === {json.dumps(fragment)}) return resolve();
            addEventListener("hashchange", () => resolve(), {{ once: true }});
            location.hash = {json.dumps(fragment)};
        }})""")
        self.see(*texts, absent=("Loading…", *absent))

    def key(self, name):
        code, text = KEYS[name]
        self.ask("Input.dispatchKeyEvent", type="keyDown", key=name, windowsVirtualKeyCode=code, text=text)
        self.ask("Input.dispatchKeyEvent", type="keyUp", key=name, windowsVirtualKeyCode=code)

    def focus(self, selector, name):
        """Focus the first visible element that matches `selector` and has this text or label."""
        self.wait(f"((found) => found && (found.focus(), document.activeElement === found))("
                  f"[...document.querySelectorAll({json.dumps(selector)})].find((e) => e.checkVisibility() && "
                  f"(e.ariaLabel ?? e.labels?.[0]?.innerText ?? e.innerText).trim() === {json.dumps(name)}))")

    def press(self, name):
        """Activate a button or a link with the keyboard, once its last action has ended."""
        self.focus("button:not([aria-busy], form[aria-busy] *), a", name)
        self.key("Enter")

    def fill(self, label, text):
        self.focus("input, textarea", label)
        self.value("document.activeElement.select()")
        self.ask("Input.insertText", text=text)

    def resize(self, width, height):
        self.ask("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def use_scheme(self, scheme):
        self.ask("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def save_pictures(self, name):
        """If the variable PICTURES names a directory, save a light, a dark and a narrow screenshot there."""
        if not os.environ.get("PICTURES"):
            return
        for scheme, width in ("light", 1280), ("dark", 1280), ("light", 390):
            self.use_scheme(scheme)
            self.resize(width, 900)
            path = os.path.join(os.environ["PICTURES"], f"{name}-{scheme if width > 390 else 'narrow'}.png")
            with open(path, "wb") as file:
                file.write(base64.b64decode(self.ask("Page.captureScreenshot")["data"]))
        self.resize(1300, 900)

    def assert_no_faults(self):
        """Refused requests are expected.  Exceptions and violations of the Content-Security-Policy are not."""
        assert all(fault.get("entry", {}).get("source") in ("network", "recommendation") for fault in self.faults), (
            self.faults)
