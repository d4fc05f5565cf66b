"""The client side of watch_state.sh."""
import os
import subprocess

from relays import Relay

SYNOD = os.environ["SYNOD_BIN"] + "/synod"


def synod(*arguments):
    subprocess.run([SYNOD, "-q", *arguments], check=True)


class BreakingRelay(Relay):
    has_broken = False

    async def _copy_responses(self, reader, writer):
        if self.has_broken:
            return await super()._copy_responses(reader, writer)
        size = 0
        while size < 4_000_000 and (data := await reader.read(self.CHUNK_BYTES)):
            size += len(data)
            writer.write(data)
            await writer.drain()
        synod("delete", "/app/0")
        self.has_broken = True
        writer.close()


for command in [], ["--", "sh", "-c", 'echo "$SYNOD_REVISION $SYNOD_KIND $SYNOD_PATH"']:
    synod("put", "/app/0", "deleted while the state is sent")
    with BreakingRelay(os.environ["SYNOD_ENDPOINTS"]) as relay:
        watch = subprocess.Popen([SYNOD, "-e", relay.address, "watch", "-r", "--initial", "-n", "1", "/app", *command],
                                 stdout=subprocess.PIPE, text=True)
        shown = []
        for line in watch.stdout:
            shown.append(" ".join(line.split()[1:3]))
            if shown[-1] == "state /app/29":
                synod("put", "/app", "changed")
        assert watch.wait() == 0 and relay.has_broken
        assert shown == ["state /app", *(f"state /app/{number}" for number in range(10, 30)), "modified /app"], shown
