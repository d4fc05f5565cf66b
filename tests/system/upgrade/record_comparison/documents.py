"""JSON as programs really write it: with any order of keys, repeated keys, odd spellings and mistakes."""
import json
import random
from typing import Any, Iterator, Optional


class Raw(str):
    """JSON text that is written unchanged."""


class Members(list):
    """An object as a list of (name, value), so that a name can repeat."""


ODD_VALUES = [None, True, False, 0, 1, -1, 2, 65535, 65536, 1.5, Raw("1e2"), Raw("80.0"), Raw("-0"), Raw("1e400"),
              2**53, 2**53 + 2, Raw("12345678901234567890"), "", "x", "7", "passing", "draining", "A b", "\t", "é😀",
              Raw(r'"\u0041\/"'), [], [1], ["a", None], [[]], {}, {"a": 1}, {"a": "b"}, {"": {"x": [None]}}]
# Not "Node" or "Host": when release 0.7.0 edits a record, it takes these for "node" and "host".
UNKNOWN_NAMES = ["x", "future", "Port", "STATE", "Node_address", "é", "", "a\"b", "portal", "state_"]


class Dice(random.Random):
    def chance(self, percent: float) -> bool:
        return self.random() * 100 < percent

    def pick(self, *values: Any) -> Any:
        return self.choice(values)

    def mostly(self, usual: Any, *rare: Any, percent: float = 6) -> Any:
        return self.choice(rare) if self.chance(percent) else usual

    def some(self, percent: float, **fields: Any) -> dict[str, Any]:
        """Return each of the fields with that probability."""
        return {name: value for name, value in fields.items() if self.chance(percent)}

    def few(self, values: list[Any], most: int) -> list[Any]:
        return self.sample(values, self.randint(0, min(most, len(values))))


def editable(value: Any) -> Any:
    if isinstance(value, (dict, Members)):
        return Members((name, editable(item)) for name, item in (value.items() if isinstance(value, dict) else value))
    return [editable(item) for item in value] if isinstance(value, list) else value


def parse(text: bytes) -> Optional[Members]:
    """Return the object in `text`, with its numbers as they were spelt, or None."""
    try:
        value = json.loads(text.decode(), object_pairs_hook=Members, parse_float=Raw, parse_int=Raw)
    except ValueError:
        return None
    return value if isinstance(value, Members) else None


def containers(value: Any) -> Iterator[list[Any]]:
    if isinstance(value, list):
        yield value
        for item in value:
            yield from containers(item[1] if isinstance(value, Members) else item)


def vary(dice: Dice, document: Members) -> None:
    """Change what no reader may depend on: the order of keys, and unknown fields at any level."""
    for container in list(containers(document)):
        if not isinstance(container, Members):
            continue
        if dice.chance(25):
            dice.shuffle(container)
        if dice.chance(20):
            # In a table of strings, such as the metadata, any other value would be a mistake.
            is_table = all(isinstance(item, str) for _, item in container) and dice.chance(80)
            name, value = dice.choice(UNKNOWN_NAMES), editable(dice.choice(ODD_VALUES))
            container.insert(dice.randint(0, len(container)), (name or "y", "v") if is_table else (name, value))


def damage(dice: Dice, document: Members) -> None:
    """Remove, repeat or replace one value at any level."""
    places = [(container, index) for container in containers(document) for index in range(len(container))]
    if not places:
        return
    container, index = dice.choice(places)
    odd = editable(dice.choice(ODD_VALUES))
    other = (container[index][0], odd) if isinstance(container, Members) else odd
    container[index:index + 1] = dice.pick([], [other], [other], [other], [container[index], other],
                                           [other, container[index]], [container[index]] * 2)


def write(value: Any, comma: str = ",", colon: str = ":", is_ascii: bool = False) -> str:
    if isinstance(value, Raw):
        return value
    if isinstance(value, Members):
        return "{" + comma.join(write(name, is_ascii=is_ascii) + colon + write(item, comma, colon, is_ascii)
                                for name, item in value) + "}"
    if isinstance(value, list):
        return "[" + comma.join(write(item, comma, colon, is_ascii) for item in value) + "]"
    return json.dumps(value, ensure_ascii=is_ascii)


def spell(dice: Dice, value: Any, damage_percent: float = 0, varies: bool = True) -> bytes:
    document = editable(value)
    if varies:
        vary(dice, document)
    if dice.chance(damage_percent):
        damage(dice, document)
    comma, colon = dice.pick((",", ":"), (",", ":"), (", ", ": "), (" ,\r\n\t", " : "))
    text = write(document, comma, colon, dice.chance(30))
    if dice.chance(4):
        name = dice.pick("state", "consul", "checks", "node", "port", "id")
        text = text.replace(f'"{name}"', f'"\\u{ord(name[0]):04x}{name[1:]}"')
    return (dice.mostly("", " ", "\n") + text + dice.pick("", "\n", " \r\n")).encode(errors="surrogatepass")


def corrupt(dice: Dice, text: bytes) -> bytes:
    """Return a text at or just beyond a limit of the parser."""
    def with_field(value: bytes) -> bytes:
        return text.rstrip()[:-1] + b',"pad":' + value + b"}"

    def of_size(size: int) -> bytes:
        return with_field(b'"' + b"x" * (size - len(with_field(b'""'))) + b'"')

    depth = dice.pick(31, 32)
    return dice.pick(
        b"", b"null", b"[1]", b'"text"', b"{}", b"hello", text[:len(text) // 2], b"\xef\xbb\xbf" + text,
        with_field(b'"\xff"'), with_field(b'"a\\u0000b"'), with_field(b'"a\\u0000"'), with_field(b'"\\\\u0000"'),
        with_field(b'"a\x1fb"'), with_field(b'"a\tb"'), with_field(b"\x01 1"), with_field(b'"}],\\"{["'),
        with_field(b"[" * depth + b"]" * depth), with_field(b"[" + b"[]," * 40 + b"{}]"),
        of_size(65536 + dice.pick(0, 1, -100, -300, -600)), of_size(131072 + dice.pick(0, 1)))
