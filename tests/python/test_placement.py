"""The arguments that decide which member a client uses."""

import pytest
from harness import until

import synod


def test_writer_moves_to_the_leader_only_if_it_may(ensemble, path):
    def has_moved():
        follower = ensemble.followers()[0]
        states = []
        with follower.client(moves="any", on_state=states.append) as free, follower.client(moves="off") as fixed:
            for _ in range(2000):
                free.put(path, "free")
                fixed.put(path, "fixed")
                if free.statistics().moves > 0:
                    break
            assert fixed.statistics().moves == 0
            statistics = free.statistics()
        return statistics.moves == 1 and statistics.member == ensemble.leader().endpoint and len(states) == 1

    until(has_moved)


def test_invalid_site_and_moves_are_refused():
    with pytest.raises(ValueError, match="off, named, any"):
        synod.Client(moves="never")
    with pytest.raises(synod.Error, match="invalid site 'far east'"):
        synod.Client(site="far east")
