"""The C structures that several subjects pass to the library.

`c_name` marks a structure, in any module, for the test that compares its layout with the compiler's.  The fields for
callbacks stay NULL: the binding sets them.
"""

import ctypes
from ctypes import POINTER, c_bool, c_char_p, c_size_t, c_uint, c_uint64, c_void_p


def reserved(count: int) -> "tuple[str, type[ctypes.Array[c_uint64]]]":
    """Return the field for COUNT reserved words."""
    return ("reserved", c_uint64 * count)


class Tls(ctypes.Structure):
    c_name = "synod_tls"
    _fields_ = [("authority", c_char_p), ("certificate", c_char_p), ("key", c_char_p), reserved(5)]


class Login(ctypes.Structure):
    c_name = "synod_login"
    _fields_ = [("user", c_char_p), ("password", c_char_p), ("token", c_char_p), ("access_key", c_char_p),
                ("origin", c_char_p), reserved(3)]


class SessionKey(ctypes.Structure):
    c_name = "synod_session_key"
    _fields_ = [("id", c_uint64), ("secret", ctypes.c_uint8 * 64), ("secret_size", c_size_t)]


class ExtraOptions(ctypes.Structure):
    c_name = "synod_extra_options"
    _fields_ = [("site", c_char_p), ("moves", c_uint64), ("client_name", c_char_p),
                ("reserved", c_size_t * (14 * 8 // ctypes.sizeof(c_void_p) - 1))]


class Options(ctypes.Structure):
    c_name = "synod_options"
    _fields_ = [("endpoints", c_char_p), ("session_timeout_ms", c_uint), ("call_timeout_ms", c_uint),
                ("on_state", c_void_p), ("on_loss", c_void_p), ("context", c_void_p), ("own_loop", c_bool),
                ("on_state_info", c_void_p), ("on_log", c_void_p), ("log_level", c_uint64),
                ("credentials", c_char_p), ("tls", POINTER(Tls)), ("login", POINTER(Login)),
                ("resume", POINTER(SessionKey)), ("extra", POINTER(ExtraOptions))]


class Call(ctypes.Structure):
    c_name = "synod_call"
    _fields_ = [("done", c_void_p), ("context", c_void_p), ("timeout_ms", c_uint)]


class AclEntry(ctypes.Structure):
    c_name = "synod_acl_entry"
    _fields_ = [("permissions", c_uint), ("scheme", c_char_p), ("id", c_char_p)]


class Acl(ctypes.Structure):
    c_name = "synod_acl"
    _fields_ = [("entries", POINTER(AclEntry)), ("count", c_size_t)]


class Condition(ctypes.Structure):
    c_name = "synod_condition"
    _fields_ = [("kind", c_uint), ("relation", c_uint), ("path", c_char_p), ("number", c_uint64),
                ("data", c_char_p), ("size", c_size_t), reserved(2)]


class Guard(ctypes.Structure):
    c_name = "synod_guard"
    _fields_ = [("lock", c_char_p), ("token", c_uint64)]


class WriteOptions(ctypes.Structure):
    c_name = "synod_write_options"
    _fields_ = [("call", Call), ("conditions", POINTER(Condition)), ("condition_count", c_size_t),
                ("sequential", c_bool), ("make_parents", c_bool), ("recursive", c_bool),
                ("want_previous", c_bool), ("want_stat", c_bool), ("kind", c_uint), ("lease", c_uint64),
                ("ttl_ms", c_uint64), ("brake_percent", c_uint), ("guard", Guard), ("sequence_min", c_uint64),
                ("idempotency_key", c_char_p), ("acl", POINTER(Acl)), reserved(5)]


class ReadOptions(ctypes.Structure):
    c_name = "synod_read_options"
    _fields_ = [("call", Call), ("consistency", c_uint), ("at_least", c_uint64), ("with_stat", c_bool),
                ("with_data", c_bool), ("recursive", c_bool), ("after", c_char_p), ("from", c_uint64),
                ("limit", c_uint64), ("watch", c_void_p), ("watch_context", c_void_p), ("with_owner", c_uint64),
                ("from_ordinal", c_uint64), reserved(2)]
