"""Creates certificate authorities, certificates and stores with openssl and keytool, as an operator would."""

import dataclasses
import pathlib
import secrets
import ssl

from ..paths import run

STORE_PASSWORD = "store-secret"
KEY_OPTIONS = {"RSA": ["rsa:2048"], "EC": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]}


@dataclasses.dataclass(frozen=True)
class Identity:
    """The PEM files of a certificate and of its PKCS#8 key."""

    cert: pathlib.Path
    key: pathlib.Path

    def der(self):
        return ssl.PEM_cert_to_DER_cert(self.cert.read_text())

    def pem(self):
        """Returns the contents of a PEM keystore."""
        return self.key.read_text() + self.cert.read_text()

    def keystore(self, store_type):
        """Writes a keystore of type PEM or PKCS12, and returns Kafka's properties for it."""
        path = self.cert.with_suffix(f".keystore.{store_type.lower()}")
        if store_type == "PEM":
            path.write_text(self.pem())
        else:
            files = ["-in", self.cert, "-inkey", self.key, "-out", path]
            run("openssl", "pkcs12", "-export", *files, "-passout", f"pass:{STORE_PASSWORD}")
        return store_properties("keystore", store_type, path)


class Authority:
    def __init__(self, directory, name, algorithm="EC"):
        self.dir = directory / name
        self.dir.mkdir(parents=True)
        # An empty configuration keeps out the default extensions, which differ between systems.
        self.config = self.dir / "openssl.cnf"
        self.config.write_text("[req]\ndistinguished_name=dn\n[dn]\n")
        extensions = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign"]
        self.root = self.create("ca", f"/CN={name}", algorithm, extensions, [])
        self.cert = self.root.cert

    def issue(self, name, algorithm="EC", host=None, days=2):
        """Issues a certificate for a client, or for a node if `host` is its IP address."""
        extensions = ["extendedKeyUsage=clientAuth"]
        if host:
            extensions = ["extendedKeyUsage=serverAuth,clientAuth", f"subjectAltName=IP:{host}"]
        subject = f"/O=Conformance/OU={'Nodes' if host else 'Clients'}/CN={name}"
        signer = ["-CA", self.root.cert, "-CAkey", self.root.key]
        return self.create(name, subject, algorithm, extensions, signer, days)

    def create(self, name, subject, algorithm, extensions, signer, days=2):
        identity = Identity(self.dir / f"{name}.crt", self.dir / f"{name}.key")
        run(
            *("openssl", "req", "-x509", "-config", self.config, "-subj", subject, "-days", days, *signer),
            *("-set_serial", secrets.randbits(63), "-newkey", *KEY_OPTIONS[algorithm], "-noenc"),
            *("-keyout", identity.key, "-out", identity.cert),
            *(part for extension in extensions for part in ("-addext", extension)),
        )
        return identity


def truststore(pem_file, store_type):
    """Returns Kafka's properties for a truststore. A PKCS12 store holds the first certificate of `pem_file`."""
    path = pem_file if store_type == "PEM" else pem_file.with_suffix(".pkcs12")
    if not path.exists():
        # Use keytool: Java trusts only entries with an attribute that openssl cannot write before version 3.2.
        options = ["-keystore", path, "-storetype", store_type, "-storepass", STORE_PASSWORD]
        run("keytool", "-importcert", "-noprompt", "-alias", "ca", "-file", pem_file, *options)
    return store_properties("truststore", store_type, path)


def store_properties(store, store_type, path):
    password = {} if store_type == "PEM" else {f"ssl.{store}.password": STORE_PASSWORD}
    return {f"ssl.{store}.type": store_type, f"ssl.{store}.location": str(path), **password}


def replace_file(path, text):
    """Replaces a file atomically, so that a node never reads half of it."""
    temporary = path.with_suffix(".new")
    temporary.write_text(text)
    temporary.replace(path)
