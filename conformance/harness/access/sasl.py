"""Drives the SASL state machine with raw requests (KIP-43, KIP-152 and KIP-368)."""

import base64
import hashlib
import hmac
import struct
import time

from ..security.logins import password_of
from .broker import SHORT_SESSION_MS
from .session import encode, plain_token

USERS = ("alice", "bob")
SCRAM_USER, ODD_USER = "carol", "a=b,c"
HASHES = {1: "sha256", 2: "sha512"}
MECHANISMS = {1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}
SALT, ITERATIONS = b"conformance", 4096
FIELDS = ("mechanisms", "session")
MIN_REAUTHENTICATION_INTERVAL = 1.0  # seconds


def upsertion(user, mechanism):
    salted = hashlib.pbkdf2_hmac(HASHES[mechanism], password_of(user).encode(), SALT, ITERATIONS)
    credential = {"iterations": ITERATIONS, "salt": encode(SALT), "saltedPassword": encode(salted)}
    return {"name": user, "mechanism": mechanism, **credential}


class Exchange:
    """One connection. Its steps and their results make up one line of the trace."""

    def __init__(self, s, label, listener="SASL"):
        self.s, self.connection = s, s.wire.connect(listener)
        self.response = {}  # the response to the last step
        self.label, self.steps, self.index = label, [], len(s.trace)
        s.trace.append(f"{label}:")

    def note(self, step, text):
        self.steps.append(f"{step} -> {text}")
        return self.keep_last(len(self.steps))

    def keep_last(self, count):
        """Keeps only the last `count` steps in the trace."""
        self.s.trace[self.index] = f"{self.label}: {', '.join(self.steps[-count:])}"
        return self

    def send(self, step, api, version, body):
        """Sends a request and traces the result. Does nothing once the connection is closed."""
        self.response = {}
        if self.connection.is_open:
            self.response = self.connection.send(api, version, body)
            shown = {key: value for key, value in self.response.items() if key not in ("apiKeys", "brokers")}
            if shown.get("errorCode") == 0:
                shown.pop("mechanisms", None)  # clients read the list only after an error
            if lifetime_ms := shown.get("sessionLifetimeMs"):
                shown["session"] = f"{round(lifetime_ms / 1000)} s"
            self.note(step, self.s.wire.summarize(shown, FIELDS) or "response")
        return self

    def handshake(self, mechanism="PLAIN", version=1):
        return self.send("handshake", "SASL_HANDSHAKE", version, {"mechanism": mechanism})

    def authenticate(self, token, version=2):
        return self.send("authenticate", "SASL_AUTHENTICATE", version, {"authBytes": encode(token)})

    def plain(self, user="alice", password=None):
        return self.handshake().authenticate(plain_token(user, password))

    def raw(self, token):
        """Sends a token without a request header, as clients do after SaslHandshake v0."""
        result = self.connection.exchange(op="frame", hex=(struct.pack(">i", len(token)) + token).hex())
        self.response = {"authBytes": encode(bytes.fromhex(result.get("hex", "")))}
        return self.note("token", "response" if "hex" in result else next(iter(result)))

    def api_versions(self, version=0):
        return self.send("ApiVersions", "API_VERSIONS", version, {})

    def probe(self):
        """Shows whether the connection serves ordinary requests."""
        return self.send("ListGroups", "LIST_GROUPS", 0, {})

    def scram(self, mechanism, user=SCRAM_USER, password=None, header="n,,", extensions="", edit=str, version=1):
        """Runs SCRAM (RFC 5802), and verifies the server's signature. `edit` changes the client's final message."""
        algorithm, send = HASHES[mechanism], self.authenticate if version else self.raw
        first = f"n={user.replace('=', '=3D').replace(',', '=2C')},r=nonce{extensions}"
        self.handshake(MECHANISMS[mechanism], version)
        send((header + first).encode())
        if not (challenge := base64.b64decode(self.response.get("authBytes", "")).decode()):
            return self
        values = dict(part.split("=", 1) for part in challenge.split(","))
        secret = (password or password_of(user)).encode()
        salted = hashlib.pbkdf2_hmac(algorithm, secret, base64.b64decode(values["s"]), int(values["i"]))
        final = edit(f"c={encode(header.encode())},r={values['r']}")
        message = f"{first},{challenge},{final}".encode()
        client_key, server_key = (hmac.digest(salted, name, algorithm) for name in (b"Client Key", b"Server Key"))
        signature = hmac.digest(hashlib.new(algorithm, client_key).digest(), message, algorithm)
        send(f"{final},p={encode(bytes(a ^ b for a, b in zip(client_key, signature, strict=True)))}".encode())
        verifier = f"v={encode(hmac.digest(server_key, message, algorithm))}"
        if self.response.get("authBytes") == encode(verifier.encode()):
            self.note("signature", "valid")
        return self


def create_scram_users(s):
    for mechanism in HASHES:
        body = {"upsertions": [upsertion(user, mechanism) for user in (SCRAM_USER, ODD_USER)]}
        s.wire.prepare("ALTER_USER_SCRAM_CREDENTIALS", 0, body)
    s.broker.await_metadata()


def states(s):
    token = plain_token("alice")
    for version in (0, 1, 2):
        Exchange(s, f"SaslAuthenticate v{version}").api_versions().handshake().authenticate(token, version).probe()
    Exchange(s, "unsupported ApiVersions first").api_versions(99).api_versions().plain().probe()
    for mechanism in ("GSSAPI", "plain", ""):
        Exchange(s, f"mechanism {mechanism!r}").handshake(mechanism).handshake()
    Exchange(s, "mechanism of another listener", "CONTROLLER").handshake("SCRAM-SHA-256").handshake()
    Exchange(s, "request before the handshake").probe()
    Exchange(s, "request before authentication").handshake().probe().authenticate(token)
    Exchange(s, "ApiVersions before authentication").handshake().api_versions().authenticate(token)
    Exchange(s, "no handshake").authenticate(token).probe()
    Exchange(s, "two handshakes").handshake().handshake().authenticate(token)
    Exchange(s, "handshake when authenticated").plain().handshake().probe()
    Exchange(s, "SaslAuthenticate when authenticated").plain().authenticate(token).probe()
    Exchange(s, "plaintext listener", "PLAINTEXT").plain().api_versions()
    oversized = Exchange(s, "600,000 bytes announced before authentication").handshake()
    oversized.note("size", next(iter(oversized.connection.exchange(op="frame", hex=f"{600_000:08x}"))))


def raw_tokens(s):
    create_scram_users(s)
    Exchange(s, "PLAIN").handshake(version=0).raw(plain_token("alice")).probe()
    Exchange(s, "wrong password").handshake(version=0).raw(plain_token("bob", "wrong"))
    Exchange(s, "SCRAM").scram(1, version=0).probe()
    Exchange(s, "unknown mechanism").handshake("GSSAPI", 0).probe()
    Exchange(s, "SaslAuthenticate after v0").handshake(version=0).authenticate(plain_token("alice"))
    Exchange(s, "token after v1").handshake().raw(plain_token("alice"))


def plain(s):
    for label, token in {
        "own authorization ID": plain_token("alice", authorization_id="alice"),
        "another authorization ID": plain_token("alice", authorization_id="bob"),
        "wrong password": plain_token("bob", "wrong"),
        "empty password": plain_token("bob", ""),
        "unknown user": plain_token("absent"),
        "empty user": plain_token(""),
        "two fields": b"alice\0alice-secret",
        "four fields": plain_token("alice") + b"\0more",
        "empty token": b"",
    }.items():
        Exchange(s, label).handshake().authenticate(token).probe()


def scram(s):
    create_scram_users(s)
    for mechanism, name in MECHANISMS.items():
        Exchange(s, name).scram(mechanism).probe()
    for label, options in {
        "escaped name": {"user": ODD_USER},
        "own authorization ID": {"header": f"n,a={SCRAM_USER},"},
        "unknown extension": {"extensions": ",key=value"},
        "wrong password": {"password": "wrong"},
        "wrong nonce": {"edit": lambda message: message + "x"},
    }.items():
        Exchange(s, label).scram(1, **options).probe()
    # Compare only the last two steps, because a broker may reject these logins at either SCRAM step, for example to
    # hide which users exist.
    for label, options in {
        "unknown user": {"user": "absent"},
        "static PLAIN user": {"user": "alice"},
        "another authorization ID": {"header": "n,a=alice,"},
        "channel binding": {"header": "p=tls-unique,,"},
        "delegation token": {"extensions": ",tokenauth=true"},
    }.items():
        Exchange(s, label).scram(1, **options).probe().keep_last(2)
    Exchange(s, "malformed").handshake(MECHANISMS[1]).authenticate(b"hello").probe()


def reauthentication(s):
    create_scram_users(s)

    def logged_in(label):
        return Exchange(s, label, "EXPIRING").plain()

    logged_in("same user").plain().probe()
    logged_in("another user").plain("bob").probe()
    logged_in("wrong password").plain("alice", "wrong").probe()
    logged_in("another mechanism").handshake(MECHANISMS[1]).probe().keep_last(1)
    logged_in("request in between").handshake().probe().probe()
    logged_in("twice within a second").plain().handshake().probe()
    Exchange(s, "SCRAM", "EXPIRING").scram(1).scram(1).probe()
    twice = logged_in("twice, a second apart").plain()
    expired = Exchange(s, "request after expiry", "EXPIRING").scram(2)
    renewed = Exchange(s, "handshake after expiry", "EXPIRING").scram(2)
    time.sleep(max(SHORT_SESSION_MS / 1000, MIN_REAUTHENTICATION_INTERVAL) + 0.2)
    renewed.scram(2)
    expired.probe()
    twice.plain().probe()


CASES = {
    "states": states,
    "raw-tokens": raw_tokens,
    "PLAIN": plain,
    "SCRAM": scram,
    "reauthentication": reauthentication,
}
