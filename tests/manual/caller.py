"""Calls every instance of the service web, without retries, until a request fails or the file `stop` exists."""
import json
import os
import time
from urllib.request import urlopen

CACHE_SECONDS = 0.2

while not os.path.exists("stop"):
    with urlopen("http://127.0.0.1:7480/v1/sd/web", timeout=60) as response:
        targets = [target for group in json.load(response) for target in group["targets"]]
    assert targets, "no instance is in service"
    time.sleep(CACHE_SECONDS)  # an instance that stops without a drain fails the next request
    for target in targets:
        with urlopen(f"http://{target}/health", timeout=60) as response:
            print(target, response.status)
