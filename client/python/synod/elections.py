"""Candidates, which campaign again after each term, and observers of elections."""

import contextlib
import threading
import time
import weakref
from collections.abc import Iterator
from typing import Callable, Optional

from . import _arguments
from ._arguments import Data, Text
from ._blocking import BlockingBase
from ._core import WORK_POLL_S, new_thread
from ._decoding import FINAL
from ._electing import CandidateBase, Leader, ObserverBase, TermBase, leader_request
from ._green import current_caller
from ._handle import Operation
from ._resource import is_interruption
from .errors import Closed, Error
from .locks import await_loss

__all__ = ["Candidate", "Leader", "Observer", "Term"]


class Term(TermBase):
    """One period of a candidate's leadership.  Once it has ended, `held` stays false and a write with guard=term
    raises Fenced, even if the candidate is elected again."""

    def wait_lost(self, timeout: Optional[float] = None) -> bool:
        """Wait until the term has ended and return True, or return False after TIMEOUT."""
        assert isinstance(self._handle.client, BlockingBase)
        return await_loss(self._handle.client, self._handle, timeout)


class Candidate(CandidateBase[Term]):
    """Campaigns until close(), or else until its client closes.  Iterate over it, or give it callbacks.

        with client.candidate("/leaders/mail", "host-1") as candidate:
            for term in candidate:
                while not term.wait_lost(1):
                    client.put("/mail/last", "now", guard=term)

    It joins the queue again only when the loop's body, or both callbacks, have finished, so terms never overlap."""

    _term_class = Term
    _client: BlockingBase

    def _start_work(self, on_elected: Callable[[Term], object], term: Term) -> None:
        def watch(client: BlockingBase) -> None:
            if running.acquire(timeout=self._head_start_s):
                return
            with contextlib.suppress(Closed):
                record = client._await_event(end, cancellable=False)
                if record is not None and record.kind != FINAL:
                    self._report_deposed(record)

        client, end = self._handle.client, self._new_handle()
        assert isinstance(client, BlockingBase)
        running = threading.Lock()
        running.acquire()
        thread = new_thread("synod term", watch, client)
        client._deposing_thread = thread
        try:
            with contextlib.suppress(Closed, RuntimeError):  # without a thread, on_deposed follows on_elected
                self._open_term(end, term.token)
                thread.start()
            client._invoke(on_elected, term)
        finally:
            running.release()
            end.release()
            if thread.is_alive():
                thread.join()
            client._deposing_thread = None

    def next(self, timeout: Optional[float] = None) -> Optional[Term]:
        """End the previous term if it still lasts, and wait for the next.  Return None after TIMEOUT.

        The candidate keeps its place in the queue if this times out or is interrupted."""
        seconds = _arguments.seconds(timeout, "timeout")
        handle = self._begin_next()
        try:
            return self._finish_next(handle, self._client._await_event(self._open_term(handle), seconds))
        except BaseException:
            handle.release()
            raise

    def proclaim(self, value: Data, timeout: Optional[float] = None) -> None:
        """Replace the value, whether the candidate leads or not.  Later terms use it even if this write fails."""
        self._client._run_request(self._proclaim_request(value, timeout))

    def close(self, timeout: Optional[float] = None) -> None:
        """Step down or stop campaigning.  It may be repeated, from any thread or callback.

        If on_elected was called, on_deposed follows before the candidate withdraws.  Outside of callbacks this waits
        for that, and then up to TIMEOUT for the ensemble; withdrawing continues in the background after that.
        A loop in another thread gets a tenth of the session timeout plus the delay to finish its term's body."""
        try:
            operation = self._close_after_loop(timeout)
        except BaseException:  # a signal handler can raise before closing has begun
            self._begin_close(current_caller())
            raise
        if operation is not None and not self._client._is_in_callback():
            self._client._outcome(operation, cancellable=False)

    def _close_after_loop(self, timeout: Optional[float] = None) -> Optional[Operation]:
        operation = self._begin_close(current_caller(), timeout)
        while self._is_loop_stopping():
            time.sleep(WORK_POLL_S)
        return operation

    def __iter__(self) -> Iterator[Term]:
        loop = _Loop(self)
        self._loop, self._loop_owner = weakref.ref(loop), current_caller()
        return loop

    def __next__(self) -> Term:
        try:
            term = self.next()
        except Closed:
            raise StopIteration from None
        assert term is not None
        return term

    def __enter__(self) -> "Candidate":
        self._has_block = True
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            operation = self._close_after_loop()
        except BaseException:
            self._begin_close(current_caller())
            raise
        if operation is not None and not is_interruption(kind) and not self._client._is_in_callback():
            while self._client._await_exit(operation) is None and self._has_callbacks_due():
                pass


class _Loop(Iterator[Term]):
    def __init__(self, candidate: Candidate) -> None:
        self._candidate = candidate

    def __next__(self) -> Term:
        return next(self._candidate)


class Observer(ObserverBase):
    """Reports the current leader, and then every change of the leader or its value.

    If 16 MiB of reports are unread, further ones are skipped, but the latest is always kept."""

    _client: BlockingBase

    def next(self, timeout: Optional[float] = None) -> Optional[Leader]:
        """Return the next state, or None after TIMEOUT.

        Raises Denied, WrongLogin, Untrusted or Limit if the leader becomes unknown.  The observer keeps trying."""
        return self._finish_next(self._client._await_event(self._handle, self._begin_next(timeout)))

    def close(self) -> None:
        """Stop observing.  It may be repeated, from any thread or callback."""
        self._handle.release()

    def __iter__(self) -> "Observer":
        return self

    def __next__(self) -> Leader:
        try:
            leader = self.next()
        except Closed:
            raise StopIteration from None
        assert leader is not None
        return leader

    def __enter__(self) -> "Observer":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class ElectionsMixin(BlockingBase):
    """The methods of Client for elections."""

    def leader(self, path: Text, timeout: Optional[float] = None) -> Optional[bytes]:
        """Return the current leader's value.  Raises NotFound if there is no leader."""
        return self._run_request(leader_request(path, timeout))

    def candidate(self, path: Text, value: Data = "", *, delay: Optional[float] = None,
                  on_elected: Optional[Callable[[Term], object]] = None,
                  on_deposed: Optional[Callable[[Term, Optional[Error]], object]] = None,
                  on_error: Optional[Callable[[Error], object]] = None) -> Candidate:
        """Start to campaign with VALUE, and return at once.  DELAY is as for lock().

        on_elected(term) and on_deposed(term, reason) alternate; the reason is None after term.resign().  Closing the
        client ends a term with the reason Closed.  Failures, such as Denied or NoQuorum, are retried with a backoff,
        and passed to on_error or else logged.

        If the term ends while on_elected runs, on_deposed is called in another thread, but not in its first 0.25 s.
        So check term.held after starting work.  Both are skipped if the term ends before on_elected could start.
        All other callbacks of the client wait for both, so do long work in a loop over the candidate or in a thread."""
        candidate = Candidate(self, path, value, delay, on_elected, on_deposed, on_error)
        candidate._client = self
        return candidate

    def observe(self, path: Text, on_leader: Optional[Callable[[Leader], object]] = None) -> Observer:
        """Observe the election at PATH, by iterating over the result or with ON_LEADER."""
        observer = Observer(self, path, on_leader)
        observer._client = self
        return observer
