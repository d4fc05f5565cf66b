"""The clients of sasl_clients.py, with Kerberos."""

from sasl_clients import run_test

run_test(is_kerberos=True)
