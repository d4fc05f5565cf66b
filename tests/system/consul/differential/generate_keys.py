"""Sequences for the areas kv, txn and session."""

import base64

from generator import Generator
from steps import Step, delete, get, header_index, modify_index, put, session, url

PLAIN_KEYS = ("app", "app/db", "app/db/host", "app/db/port", "app/", "app/db/", "apple", "app-x", "app0", "b/c/d", "b")
ODD_KEYS = ("services/web/port", "services", "consul/keys/app", "consul/sessions", "synod/access/closed", "synod/",
            "app/!flags", "app/!lock", "!folder", "app/!", "app/a b", "app/a+b", "app/100%", "app/%41", "app/a?b#c",
            "app/größe", "app/大小", "App", "app/.x", "app/...", "app/\"<&>\\", "app/~", "app/a\tb", "app/a\x01",
            "app/\x7f", "app/a\nb", "app/" + "n" * 255, "app/" + "n" * 300, "/".join("d" * 20), "app/*", "app/a:b")
UNCLEAN_KEYS = ("app//db", "app/./db", "app/../b", "app//", "app/.", "/app")  # a URL with one is redirected
VALUES = ("", "v1", "v1", "v2", "\x00\xff\xfe", '{"a": 1}', "${bytes:5000}")
FLAGS = (0, 1, 42, 3304740253564472344, 2 ** 64 - 1)
SESSIONS = ("s1", "s2", "s3")


class Keys(Generator):
    def begin(self):
        self.keys = self.sample(PLAIN_KEYS, 4) + self.sample(ODD_KEYS, 2)
        for name in SESSIONS[:2]:
            yield put("session/create", save=name,
                      body={"LockDelay": "0s", "Behavior": self.choice(["release", "delete"])})

    def end(self):
        yield get("kv/", "recurse")

    def key(self):
        return self.choice(self.keys)

    def prefix(self):
        key = self.key()
        return self.choice(["", key, key[:self.randint(1, len(key))].rstrip("."), key[:key.rfind("/") + 1]])

    def session(self):
        return session(self.mostly(SESSIONS[:2], SESSIONS))

    def index(self, key):
        return self.mostly([modify_index(key)] * 3 + [0], [modify_index(self.key()), 1, 2 ** 63], 0.15)

    def write(self, step, key):
        if "${modify" in str(step) and self.chance(0.6):
            yield get("kv/" + key)
        yield self.watched(step._replace(member=self.any_member()), ("kv/" + key,), ("kv/" + self.key(),),
                           ("kv/" + self.prefix(), "recurse"), ("kv/" + self.prefix(), "keys"))
        if self.chance(0.5):
            yield get("kv/" + key, member=self.any_member())

    def set_key(self):
        key = self.key()
        condition = self.choice(["", "", "", f"cas={self.index(key)}"])
        yield from self.write(put("kv/" + key, condition, self.maybe(0.3, f"flags={self.choice(FLAGS)}"),
                                  body=self.choice(VALUES)), key)

    def set_with_header_index(self):
        key = self.key()
        yield put("kv/" + key, body="v1")
        yield get("kv/" + key)
        yield put("kv/" + self.key(), body=self.choice(VALUES))
        yield put("kv/" + key, "cas=" + header_index(url("kv/" + key)), body="v3")

    def lock_key(self):
        key = self.key()
        yield from self.write(put("kv/" + key, self.choice(["acquire=", "acquire=", "release="]) + self.session(),
                                  self.maybe(0.2, f"flags={self.choice(FLAGS)}"), body=self.choice(VALUES)), key)

    def delete_key(self):
        key = self.key()
        yield from self.write(delete("kv/" + key, self.maybe(0.4, f"cas={self.index(key)}")), key)

    def delete_prefix(self):
        yield from self.write(delete("kv/" + self.prefix(), "recurse"), self.key())

    def read_key(self):
        yield from self.variants(get("kv/" + self.key(), self.maybe(0.2, "raw")))

    def list_keys(self):
        separator = self.maybe(0.6, "separator=" + self.mostly(["/"], ["", "p", "db", "-"], 0.3))
        mode = self.choice([("recurse",), ("recurse",), ("keys", separator)])
        yield from self.variants(get("kv/" + self.prefix(), *mode))

    def replace_session(self):
        name = self.choice(SESSIONS[:2])
        yield from self.write(put("session/destroy/" + session(name)), self.key())
        yield put("session/create", save=name, body={"LockDelay": "0s", "Behavior": self.choice(["release", "delete"])})

    def bad_request(self):
        key, holder = "kv/" + self.key(), self.session()
        yield self.choice([
            put(key, self.choice(["flags=x", "flags=-1", "flags=", f"flags={2 ** 64}", "cas=x", "cas=", "cas=-1"])),
            put(key, "cas=0", "acquire=" + holder), put(key, "acquire=" + holder, "release=" + holder),
            put(key, self.choice(["acquire=", "release=", "acquire=nonsense", "release=nonsense", "dc=dc2"])),
            delete(key, self.choice(["cas=1&recurse", "cas=x", "dc=dc2"])), get(key, "keys", "recurse"),
            get(key, "recurse", "raw"), put("kv/"), get("kv/"), delete("kv/"), Step("POST", url(key)),
            Step(self.choice(["GET", "PUT", "DELETE"]), url("kv/" + self.choice(UNCLEAN_KEYS)))])

    ACTIONS = ((20, set_key), (2, set_with_header_index), (10, lock_key), (6, delete_key), (2, delete_prefix),
               (12, read_key), (16, list_keys), (2, replace_session), (4, bad_request))


class Transactions(Keys):
    VERBS = ("set",) * 6 + ("cas", "lock", "lock", "unlock", "get", "get-tree", "get-tree", "delete", "delete",
                            "delete-cas", "delete-tree", "check-index", "check-session", "check-not-exists")

    def operation(self):
        verb = self.choice(self.VERBS)
        key = self.prefix() if verb.endswith("-tree") else self.mostly(self.keys, UNCLEAN_KEYS)
        if verb == "get-tree" and not key and self.chance(0.8):  # Consul would refuse the whole transaction
            key = "a"
        fields = {"Verb": verb, "Key": key}
        if verb in ("set", "cas", "lock", "unlock"):
            value = self.choice(VALUES[:-1]).encode("latin-1")
            fields.update(self.fields(0.9, Value=[base64.b64encode(value).decode()]), **self.fields(0.3, Flags=FLAGS))
        if verb in ("cas", "delete-cas", "check-index"):
            fields["Index"] = self.index(key)
        if verb in ("lock", "unlock", "check-session"):
            fields["Session"] = self.session()
        return {"KV": fields}

    def transact(self):
        operations = [self.operation() for _ in range(self.choice([1, 1, 2, 2, 3, 5]))]
        # Consul 1.7.3 can crash after a transaction in which delete-tree follows another write.
        operations[1:] = [other for other in operations[1:] if other["KV"]["Verb"] != "delete-tree"]
        yield get("kv/", "recurse", member=self.any_member())
        yield from self.write(put("txn", body=operations), self.key())

    def bad_transaction(self):
        def one(**fields):
            return [{"KV": {"Verb": "set", "Key": self.key(), **fields}}]

        many = [{"KV": {"Verb": "set", "Key": f"many/{number}", "Flags": 7}} for number in range(64)]
        yield get("kv/", "recurse")
        yield put("txn", body=self.choice([
            "", "[", "{}", "null", [], [{}], one(Verb="append"), one(Verb=""), one(Key=""), one(Value="not base64"),
            one(Value=5), one(Flags=-1), one(Flags="1"), one(Verb="lock"), one(Verb="lock", Session="nonsense"),
            one(Value=None), one(Verb="get-or-empty"), [{"Node": {"Verb": "get", "Node": {"Node": "a"}}}],
            [{"kv": {"verb": "set", "key": self.key()}}], many]))

    ACTIONS = ((30, transact), (3, bad_transaction), (4, Keys.set_key), (2, Keys.lock_key), (4, Keys.list_keys),
               (1, Keys.replace_session))


class Sessions(Keys):
    CHECKS = ("c1", "c2")

    def begin(self):
        self.keys = self.sample(PLAIN_KEYS, 3)
        yield self.register()
        yield put("session/create", save="s1", body={"LockDelay": "0s"})

    def end(self):
        yield get("session/list")
        yield get("kv/", "recurse")

    def session(self):
        return session(self.choice(SESSIONS))

    def register(self):
        return put("agent/service/register", body={
            "Name": "held", "Port": 80,
            "Checks": [{"CheckID": name, "TTL": "1h", "Status": "passing"} for name in self.CHECKS]})

    def create(self):
        name = self.choice(SESSIONS)
        checks = [[], ["serfHealth"], ["c1"], ["serfHealth", "c2"], ["c1", "c2"], ["missing"]]
        body = {"LockDelay": self.choice(["0s", 0]), **self.fields(
            0.4, Name=["", "leader", "größe \"<x>\""], TTL=["", "0s", "1h", "600.0s", "24h", "10m30s"],
            Behavior=["", "release", "delete"])}
        body.update(self.choice([{}, {}, {"Checks": self.choice(checks)}, {"NodeChecks": self.choice(checks)},
                                 {"ServiceChecks": [{"ID": self.choice(self.CHECKS)}]}, {"Node": "a"}]))
        if self.chance(0.2):
            body = {field.lower(): value for field, value in body.items()}
        yield put("session/destroy/" + session(name), member=self.any_member())
        yield self.watched(put("session/create", save=name, body=body), ("session/list",), ("session/node/a",))
        yield get("session/info/" + session(name), member=self.any_member())

    def create_oddly(self):
        body = self.choice([None, "null", "{}", "{", "[]"] + [{field: value} for field, values in dict(
            TTL=["9s", "25h", "soon", "10", 10, "-1s"], Behavior=["keep", 1], Node=["nowhere"], Name=[5],
            LockDelay=["90s", "1ms", "0.001s", 5, 5000000000, "soon", "-1s"], Checks=["c1", None], Unknown=[1],
        ).items() for value in values])
        yield put("session/create", save="odd", body=body)
        yield get("session/info/" + session("odd"))
        yield put("session/destroy/" + session("odd"))

    def use(self):
        name = self.mostly([self.session()], ["", "nonsense"])
        verb = self.choice(["renew", "renew", "destroy"])
        yield self.watched(put(f"session/{verb}/{name}", member=self.any_member()),
                           ("session/list",), ("session/info/" + self.session(),), ("kv/" + self.key(),))

    def read(self):
        yield from self.variants(get("session/" + self.mostly(
            ["list", "node/a", "info/" + self.session()], ["node/nowhere", "node/", "info/", "info/nonsense"])))

    def change_check(self):
        check = self.choice(self.CHECKS)
        yield self.choice([put(f"agent/check/{verb}/{check}") for verb in ("pass", "warn", "fail", "deregister")] +
                          [put("agent/service/deregister/held")])
        yield get("session/list", settle=True)
        yield get("kv/", "recurse")
        if self.chance(0.7):
            yield put("agent/service/deregister/held")
            yield get("session/list", settle=True)
            yield self.register()

    def lock_delay(self):
        key = "kv/delayed/${run}/%d" % self.randrange(10 ** 6)
        is_short = self.chance(0.3)
        yield put("session/create", save="holder", body={
            "LockDelay": "20ms" if is_short else "60s", "Behavior": self.choice(["release", "delete"])})
        yield put("session/create", save="next", body={"LockDelay": "0s"})
        yield put(key, "acquire=" + session("holder"), body="held")
        if self.chance(0.3):
            yield put(key, "release=" + session("holder"))
        yield put("session/destroy/" + session("holder"), member=self.any_member())
        yield from self.choice([[], [], [put(key, body="plain")], [delete(key)]])
        yield put(key, "acquire=" + session("next"), member=self.any_member(), until=True if is_short else None)
        yield get(key)
        yield put("session/destroy/" + session("next"))

    ACTIONS = ((10, create), (4, create_oddly), (6, use), (10, read), (4, change_check), (2, lock_delay),
               (12, Keys.lock_key), (2, Keys.set_key), (4, Keys.read_key))
