"""Builds the recipes of docs/using/libraries.md and python.md into callers.  Started by zone_recipes.sh."""
import os
import re
import subprocess
import sys
import textwrap
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from manual_page import Program
from zone_failures import check_zone_failures

BUILD, DIRECTORY = sys.argv[2:]

CALL = r"""
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <synod/discovery.h>
static bool call(const char *address, unsigned port) {
    static const char request[] = "GET / HTTP/1.0\r\n\r\n";
    struct sockaddr_in to = {AF_INET, htons((uint16_t)port), {inet_addr(address)}};
    struct timeval timeout = {2, 0};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    char response[256] = "";
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    if (connect(fd, (struct sockaddr *)&to, sizeof to) == 0 && send(fd, request, sizeof request - 1, MSG_NOSIGNAL) > 0)
        recv(fd, response, sizeof response - 1, MSG_WAITALL);
    close(fd);
    const char *body = strstr(response, "\r\n\r\n");
    return body != NULL && strlen(body) == 8 && puts(body + 4) > 0 && fflush(stdout) == 0;
}
"""
C = """int main(void) {
struct synod *synod;
if (synod_open(NULL, &synod) != SYNOD_OK) return 1;
%s}
"""
CPP = """#include <synod/synod.hpp>
int main() {
synodpp::client client;
%swhile (call_with_retries()) usleep(20000);
}
"""
PYTHON = """import time, synod
with synod.Client() as client:
%s
        while True:
            print(get_items().decode(), flush=True)
            time.sleep(0.02)
"""


def block(page: str, heading: str, service: str) -> str:
    """Each recipe gets a service of its own, so that they can run at once."""
    text = Path(f"docs/using/{page}.md").read_text()
    recipe = re.search(rf"^#+ {re.escape(heading)}\n.*?^```\w+\n(.*?)^```", text, re.M | re.S)[1]
    return re.sub('"(web|stock)"', f'"{service}"', recipe)


def compiled(compiler: list[str], name: str, text: str) -> list[str]:
    source = Path(DIRECTORY, name)
    source.write_text(CALL + text)
    subprocess.run([*compiler, "-Wall", "-Werror", "-isystem", f"{BUILD}/include", source, f"{BUILD}/libsynod.so.1",
                    f"-Wl,-rpath,{BUILD}", "-o", f"{source}.out"], check=True)
    return [f"{source}.out"]


def repeated(recipe: str) -> str:
    """Repeat the call of the C recipe, with one resolver, until it fails."""
    recipe = recipe.replace("synod_retry_begin(", "do { usleep(20000); is_done = false; synod_retry_begin(")
    return recipe.replace("synod_resolver_close(", "} while (is_done); synod_resolver_close(")


def main() -> None:
    os.environ.update(PYTHONPATH=f"client/python:{os.environ['PYTHONPATH']}", SYNOD_LIBRARY=f"{BUILD}/libsynod.so.1")
    python = textwrap.indent(block("python", "Zones and retries", "python"), "    ")
    commands = {
        "c": compiled([os.environ.get("CC", "cc")], "caller.c", C % repeated(block("libraries", "Discovery", "c"))),
        "cpp": compiled([os.environ.get("CXX", "c++"), "-std=c++23"], "caller.cc",
                        CPP % block("libraries", "Zones and retries in C++", "cpp")),
        "python": [sys.executable, "-Bc", PYTHON % python],
    }
    with ThreadPoolExecutor(len(commands)) as pool:
        list(pool.map(lambda name: check_zone_failures(Program(commands.__getitem__), name, name), commands))


main()
