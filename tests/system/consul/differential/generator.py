"""What the generators of all areas share."""

import random
from typing import Iterable

from steps import Step, header_index, url


class Generator(random.Random):
    """A subclass lists (weight, method) in ACTIONS; each method yields steps."""

    ACTIONS: tuple = ()
    AGENTS: tuple = ("a",)  # the nodes of the hosts that send requests

    def chance(self, probability):
        return self.random() < probability

    def maybe(self, probability, value):
        return value if self.chance(probability) else ""

    def mostly(self, usual, odd, probability=0.08):
        return self.choice(odd if self.chance(probability) else usual)

    def fields(self, probability, **choices):
        """Choose some of the fields, and a value for each."""
        return {name: self.choice(values) for name, values in choices.items() if self.chance(probability)}

    def any_member(self):
        return self.randrange(3)

    def begin(self):
        return ()

    def end(self):
        return ()

    def place(self, steps: Iterable[Step]) -> Iterable[Step]:
        """Choose the host for the steps of one action."""
        return steps

    def sequence(self, length):
        steps = list(self.begin())
        weights, actions = zip(*self.ACTIONS)
        while len(steps) < length:
            steps.extend(self.place(self.choices(actions, weights)[0](self)))
        return steps + list(self.end())

    def variants(self, read):
        """Yield a read as it is, or with a consistency mode, or as a blocking query."""
        read = read._replace(member=self.any_member())
        kind = self.random()
        separator = "&" if "?" in read.target else "?"
        if kind < 0.06:
            yield read._replace(block=self.mostly([header_index(read.target)], ["0", "1", "99999999999"], 0.3))
        elif kind < 0.12:
            yield read  # after which this member's local state is current
            yield read._replace(target=read.target + separator + self.choice(["stale", "consistent", "dc=dc1", "dc="]))
        elif kind < 0.14:
            yield read._replace(target=read.target + separator + self.choice(
                ["dc=dc2", "index=x", "index=-1", "wait=5", "wait=soon", "stale&consistent", "pretty", "unknown=1"]))
        else:
            yield read

    def watched(self, write, *targets):
        """Now and then, let a blocking query on one of TARGETS, each (path, parameter...), wait during a write."""
        return write._replace(watch=url(*self.choice(targets))) if self.chance(0.15) else write
