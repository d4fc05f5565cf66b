"""Commands, waiting, and the code blocks of the manual."""
import pathlib
import re
import subprocess

from waiting import wait_until

SOURCE = pathlib.Path(__file__).resolve().parents[3]
TIMEOUT = 300


def attempt(*command, **options):
    return subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=TIMEOUT, **options)


def run(*command, **options):
    """Return the output of a command that must succeed."""
    result = attempt(*command, **options)
    assert result.returncode == 0, f"{command}: status {result.returncode}\n{result.stdout}{result.stderr}"
    return result.stdout.strip()


def until(condition):
    """Return the first true result of condition()."""
    return wait_until(condition, seconds=TIMEOUT, pause_s=0.2)


def code_blocks(page):
    """Return the shell blocks of a page by (heading, index within the section)."""
    parts = re.split(r"^#+ (.*)\n", (SOURCE / "docs" / page).read_text(), flags=re.M)
    return {(heading, index): block for heading, text in zip(parts[1::2], parts[2::2])
            for index, block in enumerate(re.findall(r"^```sh\n(.*?)^```", text, re.M | re.S))}
