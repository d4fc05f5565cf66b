"""SASL logins for the raw client and for kazoo, with the realm and the secrets of tests/support/sasl.sh."""

import os
import pathlib
import subprocess
import tempfile

from puresasl.client import SASLClient

import wire

DIRECTORY = pathlib.Path(os.environ["SASL_DIR"])
DIGEST_MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule"


def principal_of(name):
    return subprocess.check_output(["klist", "-k", DIRECTORY / f"{name}.keytab"], text=True).split()[-1]


def kinit(name, *options):
    """Make the principal in NAME.keytab that of later Kerberos logins."""
    subprocess.run(["kinit", *options, "-k", "-t", DIRECTORY / f"{name}.keytab", principal_of(name)], check=True)


def kerberos(name=None, service="zookeeper", **options):
    if name:
        kinit(name)
    return SASLClient("localhost", service, mechanism="GSSAPI", **options)


def digest(name, secret=None, **options):
    return SASLClient("zk-sasl-md5", "zookeeper", mechanism="DIGEST-MD5", username=name,
                      password=secret or f"{name}-secret", **options)


def log_in(client, mechanism):
    """Return ZooKeeper's error code."""
    challenge = None
    while True:
        token = mechanism.process(challenge)
        if mechanism.complete and not token:
            return wire.OK
        response = client.call(wire.sasl(token or b""))
        if response.error != wire.OK or response.body is None:
            return response.error
        challenge = response.body


def connect(address, mechanism, **options):
    client = wire.Client(address, **options)
    error = log_in(client, mechanism)
    assert error == wire.OK, f"the login has failed with {error}"
    return client


def sasl_ids(client):
    return [name for scheme, name in client.ok(wire.who_am_i()) if scheme == "sasl"]


def kazoo_options(name, is_kerberos):
    if not is_kerberos:
        return {"mechanism": "DIGEST-MD5", "username": name, "password": f"{name}-secret"}
    kinit(name)
    return {"mechanism": "GSSAPI", "service": "zookeeper"}


def java_properties(section, name, is_kerberos, secret=None):
    """Write a JAAS file whose SECTION, Client or Server, logs in as NAME."""
    keytab = DIRECTORY / f"{name}.keytab"
    if is_kerberos:
        entry = ("com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true "
                 f'keyTab="{keytab}" principal="{principal_of(name)}"')
    elif section == "Server":
        pairs = (line.split(":") for line in (DIRECTORY / "secrets").read_text().splitlines())
        entry = f"{DIGEST_MODULE} required " + " ".join(f'user_{user}="{text}"' for user, text in pairs)
    else:
        entry = f'{DIGEST_MODULE} required username="{name}" password="{secret or name + "-secret"}"'
    with tempfile.NamedTemporaryFile("w", dir=DIRECTORY, suffix=".jaas", delete=False) as jaas:
        jaas.write(f"{section} {{ {entry}; }};\n")
    return {"java.security.auth.login.config": jaas.name, "java.security.krb5.conf": os.environ["KRB5_CONFIG"],
            "zookeeper.fips-mode": "false"}


def zookeeper_options(is_kerberos, is_required=False):
    """Return the arguments of a ZooKeeper that shortens principals.  It can have only one mechanism."""
    return {"settings": {"authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                         "kerberos.removeHostFromPrincipal": "true", "kerberos.removeRealmFromPrincipal": "true",
                         "sessionRequireClientSASLAuth": str(is_required).lower()},
            "properties": java_properties("Server", "zookeeper", is_kerberos)}
