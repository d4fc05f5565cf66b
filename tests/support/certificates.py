"""A CA of the user's own, made with the openssl command.

    authority = Authority(directory, "site")   # authority.file is its certificate
    certificate, key = authority.issue("web")  # for a server or a client on localhost
"""
import os
import pathlib
import subprocess


def _request(base, *options):
    subprocess.run(["openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout",
                    base + ".key", "-subj", "/CN=" + os.path.basename(base), *options], check=True, capture_output=True)
    os.chmod(base + ".key", 0o600)


class Authority:
    def __init__(self, directory, name):
        self.directory = str(directory)
        self.base = os.path.join(self.directory, name)
        self.file = self.base + ".crt"
        _request(self.base, "-x509", "-days", "2", "-out", self.file, "-addext", "keyUsage=critical,keyCertSign")

    def issue(self, name, *addresses, days=1, usage="serverAuth,clientAuth"):
        """Return the files of a certificate and its key.  It has expired if `days` is 0."""
        base = os.path.join(self.directory, name)
        names = ",".join(["DNS:localhost", *("IP:" + address for address in ("127.0.0.1", *addresses))])
        _request(base, "-out", base + ".csr", "-addext", "subjectAltName=" + names,
                 "-addext", "extendedKeyUsage=" + usage)
        subprocess.run(["openssl", "x509", "-req", "-in", base + ".csr", "-CA", self.file, "-CAkey", self.base + ".key",
                        "-copy_extensions", "copy", "-days", str(days), "-out", base + ".crt"], check=True,
                       capture_output=True)
        return base + ".crt", base + ".key"

    def issue_between(self, name, begin, end):
        """Like `issue`, with times as in 20900101000000Z."""
        files = self.issue(name)
        base = os.path.join(self.directory, name)
        pathlib.Path(base + ".index").write_text("")
        pathlib.Path(base + ".cnf").write_text(
            f"[own]\ndatabase = {base}.index\nserial = {base}.serial\npolicy = policy\ndefault_md = sha256\n"
            "copy_extensions = copy\n[policy]\ncommonName = supplied\n")
        subprocess.run(["openssl", "ca", "-batch", "-config", base + ".cnf", "-name", "own", "-rand_serial", "-notext",
                        "-outdir", self.directory, "-cert", self.file, "-keyfile", self.base + ".key", "-in",
                        base + ".csr", "-startdate", begin, "-enddate", end, "-out", files[0]], check=True,
                       capture_output=True)
        return files
