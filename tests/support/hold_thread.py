"""hold_thread.py PID NAME: stop one thread of a process until this program ends.  Prints a line once it is stopped."""
import ctypes
import os
import signal
import sys
from pathlib import Path

PTRACE_SEIZE, PTRACE_INTERRUPT = 0x4206, 0x4207

libc = ctypes.CDLL(None, use_errno=True)
thread, = (int(task.name) for task in Path(f"/proc/{sys.argv[1]}/task").iterdir()
           if (task / "comm").read_text().strip() == sys.argv[2])
for request in PTRACE_SEIZE, PTRACE_INTERRUPT:
    if libc.ptrace(request, thread, None, None) != 0:
        sys.exit(f"cannot trace thread {thread}: {os.strerror(ctypes.get_errno())}")
print("stopped", flush=True)
signal.pause()
