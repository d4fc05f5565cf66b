"""The clients of sasl_clients.py, with DIGEST-MD5."""

from sasl_clients import run_test

run_test(is_kerberos=False)
