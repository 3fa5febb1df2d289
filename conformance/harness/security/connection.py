"""Sends hand-encoded requests over TLS and SASL. Unlike an admin client, it always uses the broker that it is given."""

import base64
import hashlib
import hmac
import secrets
import ssl
import struct

from .. import connection, topics
from ..connection import array, string

FETCH, SASL_HANDSHAKE, CREATE_ACLS, DELETE_ACLS, SASL_AUTHENTICATE = 1, 17, 30, 31, 36
ALTER_CLIENT_QUOTAS, ALTER_USER_SCRAM_CREDENTIALS = 49, 51
TOPIC_AUTHORIZATION_FAILED, SASL_AUTHENTICATION_FAILED = 29, 58
# The codes of ACL resource types, operations, pattern types and permission types.
TOPIC, GROUP = 2, 3
ALL, READ, WRITE = 2, 3, 4
LITERAL, ALLOW = 3, 3
SCRAM = {"SCRAM-SHA-256": (1, "sha256"), "SCRAM-SHA-512": (2, "sha512")}  # the code and the hash function
SCRAM_ITERATIONS = 4096
NO_TAGS = b"\0"


class RequestFailed(OSError):
    """A response had an error code. This is an OSError, so that checks for a responsive node also retry it."""

    def __init__(self, request, code, message=""):
        super().__init__(f"{request} failed with error {code} {message}".strip())
        self.code = code


def compact(data):
    """Encodes up to 126 bytes as a compact string or compact bytes."""
    return bytes([len(data) + 1]) + data


class Connection(connection.Connection):
    """Connects and logs in with PLAIN or SCRAM. Use it in a `with` statement."""

    def __init__(self, host, port, login):
        context = None
        if login.ca:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.load_verify_locations(login.ca)
            if login.identity:
                context.load_cert_chain(login.identity.cert, login.identity.key)
        super().__init__(port, host, tls=context)
        try:
            if login.mechanism:
                self.log_in(login)
        except OSError:
            self.close()
            raise

    def certificate(self):
        """Returns the node's certificate in DER."""
        return self.socket.getpeercert(binary_form=True)

    def log_in(self, login):
        if code := self.exchange(SASL_HANDSHAKE, 1, string(login.mechanism)).read("h"):
            raise RequestFailed("SaslHandshake", code)
        if login.mechanism == "PLAIN":
            self.authenticate(f"\0{login.user}\0{login.password}")
            return
        _, digest = SCRAM[login.mechanism]
        first = f"n={login.user},r={secrets.token_hex()}"
        challenge = self.authenticate(f"n,,{first}")
        fields = dict(field.split("=", 1) for field in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(digest, login.password.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
        key, final = hmac.digest(salted, b"Client Key", digest), f"c=biws,r={fields['r']}"
        signature = hmac.digest(hashlib.new(digest, key).digest(), f"{first},{challenge},{final}".encode(), digest)
        proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
        self.authenticate(f"{final},p={base64.b64encode(proof).decode()}")

    def authenticate(self, message):
        response = self.exchange(SASL_AUTHENTICATE, 1, struct.pack(">i", len(message)) + message.encode())
        check("SaslAuthenticate", response)
        size = response.read("i")
        return response.data[response.position :][:size].decode()

    def metadata(self):
        return topics.parse_metadata(self.exchange(topics.METADATA, 1, struct.pack(">i", -1)))

    def topic_error(self, topic):
        """Returns the topic's error code in a Metadata response."""
        response = self.exchange(topics.METADATA, 1, array([string(topic)]))
        response.array(lambda: (response.read("i"), response.string(), response.read("i"), response.string()))
        response.skip(8)
        return response.read("h")

    def committed_offset(self, group, topic):
        """Returns the group's offset for partition 0."""
        response = self.exchange(topics.OFFSET_FETCH, 1, string(group) + array([string(topic) + array([bytes(4)])]))
        response.read("i"), response.string(), response.skip(8)
        return response.read("q")

    def fetch_throttle_ms(self, topic, partitions):
        """Fetches up to 4 KiB from the start of a topic, and returns the response's throttle time."""
        rows = [struct.pack(">iiqqi", partition, -1, 0, -1, 4096) for partition in range(partitions)]
        header = struct.pack(">iiiibii", -1, 0, 0, 4096, 0, 0, -1)
        return self.exchange(FETCH, 11, header + array([string(topic) + array(rows)]) + array([]) + string("")).read(
            "i"
        )

    def allow(self, user, grants):
        """Creates an ACL for each (resource type, name, operation)."""
        response = self.exchange(CREATE_ACLS, 1, acls(user, grants))
        response.skip(4)
        response.array(lambda: check("CreateAcls", response))

    def revoke(self, user, grant):
        response = self.exchange(DELETE_ACLS, 1, acls(user, [grant]))
        response.skip(8)
        check("DeleteAcls", response)

    def set_quota(self, user, key, value):
        """Sets a user's quota, or removes it if `value` is None."""
        change = string(key) + struct.pack(">d?", value or 0, value is None)
        entry = array([string("user") + string(user)]) + array([change])
        response = self.exchange(ALTER_CLIENT_QUOTAS, 0, array([entry]) + b"\0")
        response.skip(8)
        check("AlterClientQuotas", response)

    def create_user(self, login):
        (code, digest), salt = SCRAM[login.mechanism], secrets.token_bytes(16)
        salted = hashlib.pbkdf2_hmac(digest, login.password.encode(), salt, SCRAM_ITERATIONS)
        row = (
            compact(login.user.encode()) + struct.pack(">bi", code, SCRAM_ITERATIONS) + compact(salt) + compact(salted)
        )
        self.alter_credentials(login, deletions=[], upsertions=[row])

    def delete_user(self, login):
        row = compact(login.user.encode()) + bytes([SCRAM[login.mechanism][0]])
        self.alter_credentials(login, deletions=[row], upsertions=[])

    def alter_credentials(self, login, deletions, upsertions):
        lists = [bytes([len(rows) + 1]) + b"".join(row + NO_TAGS for row in rows) for rows in (deletions, upsertions)]
        response = self.exchange(ALTER_USER_SCRAM_CREDENTIALS, 0, NO_TAGS + b"".join(lists) + NO_TAGS)
        # The header's tags, the throttle time, the number of results and the user's name precede the error.
        response.skip(1 + 4 + 1 + len(compact(login.user.encode())))
        if code := response.read("h"):
            raise RequestFailed("AlterUserScramCredentials", code, response.data[response.position :])


def acls(user, grants):
    """Encodes ACLs. A filter for exactly one ACL has the same encoding."""
    principal_and_host = string(f"User:{user}") + string("*")
    return array(
        [
            bytes([resource]) + string(name) + bytes([LITERAL]) + principal_and_host + bytes([operation, ALLOW])
            for resource, name, operation in grants
        ]
    )


def check(request, response):
    """Reads an error code and its message, and raises RequestFailed if the code is not 0."""
    code, message = response.read("h"), response.string()
    if code:
        raise RequestFailed(request, code, message)
