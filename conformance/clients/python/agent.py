"""The request loop of the Python agents: one JSON request per line on stdin, one response per line on stdout."""

import base64
import json
import os
import sys

# The client's security properties. See harness/security/logins.py.
SECURITY = json.loads(os.environ.get("CLIENT_SECURITY", "{}"))


def decode(text):
    return None if text is None else base64.b64decode(text)


def encode(data):
    return None if data is None else base64.b64encode(bytes(data)).decode()


def row(partition, offset, timestamp, key, value, headers):
    """Encodes a record for the harness."""
    return [
        partition,
        offset,
        timestamp,
        encode(key),
        encode(value),
        [[name, encode(data)] for name, data in headers or []],
    ]


class ClientError(Exception):
    """An error from the Kafka client. The message is the client's name for the error."""


def serve(operations):
    """Handles requests with `operations[op](request)` until stdin is closed."""
    for line in sys.stdin:
        request = json.loads(line)
        try:
            response = {"ok": operations[request["op"]](request)}
        except ClientError as error:
            response = {"error": str(error)}
        except Exception as error:  # report it and keep serving
            response = {"error": f"{type(error).__name__}: {error}"}
        # `default=str` covers admin results that are not JSON-serializable. The harness ignores their contents.
        sys.stdout.write(json.dumps(response, default=str) + "\n")
        sys.stdout.flush()
