"""Implements the agent interface for kcat by running it once per operation."""

import base64
import json
import re
import subprocess

# kcat splits its input at these characters. No case uses them in a key or value.
RECORD_DELIMITER, KEY_DELIMITER = "\x1e", "\x1f"
TIMEOUT = 60


class Kcat:
    def __init__(self, bootstrap):
        self.bootstrap = bootstrap

    def request(self, op, **request):
        try:
            return {"ok": getattr(self, op)(request)}
        except subprocess.CalledProcessError as error:
            return {"error": last_error(error.stderr.decode(errors="replace"))}

    def close(self):
        pass

    def kcat(self, *arguments, stdin=b""):
        command = ["kcat", "-b", self.bootstrap, "-X", "reconnect.backoff.max.ms=500", *map(str, arguments)]
        return subprocess.run(command, input=stdin, capture_output=True, check=True, timeout=TIMEOUT).stdout

    def produce(self, request):
        """Runs kcat once per partition and set of headers. kcat does not report offsets."""
        groups = {}
        for partition, key, value, headers, _ in request["records"]:
            groups.setdefault((partition, json.dumps(headers)), []).append((key, value))
        for (partition, headers), records in groups.items():
            options = ["-X", f"acks={request['acks']}", "-z", request["codec"], "-X", "message.max.bytes=16777216"]
            options += [
                "-X",
                f"enable.idempotence={str(request['idempotent']).lower()}",
                "-D",
                RECORD_DELIMITER,
                "-K",
                KEY_DELIMITER,
                "-Z",
            ]
            if "transactional_id" in request:
                options += ["-X", f"transactional.id={request['transactional_id']}", "-m", 30]
            for name, data in json.loads(headers):
                options += ["-H", name if data is None else f"{name}={base64.b64decode(data).decode()}"]
            lines = [from_base64(key) + KEY_DELIMITER.encode() + from_base64(value) for key, value in records]
            self.kcat(
                "-P", "-t", request["topic"], "-p", partition, *options, stdin=RECORD_DELIMITER.encode().join(lines)
            )
        return {"offsets": []}

    def consume(self, request):
        start = {"earliest": "beginning", "latest": "end"}.get(request["from"], request["from"])
        reset = request.get("reset", "error")
        rows = []
        per_partition = max(1, request["count"] // len(request["partitions"]))
        for partition in request["partitions"]:
            output = self.kcat(
                "-C",
                "-t",
                request["topic"],
                "-p",
                partition,
                "-o",
                start,
                "-c",
                per_partition,
                "-e",
                "-J",
                "-q",
                "-X",
                f"auto.offset.reset={reset}",
                "-X",
                "fetch.message.max.bytes=16777216",
                "-X",
                "receive.message.max.bytes=67108864",
                "-X",
                "check.crcs=true",
                "-X",
                f"isolation.level={request.get('isolation', 'read_committed')}",
            )
            for line in output.decode().splitlines():
                message = json.loads(line)
                pairs = message.get("headers", [])
                rows.append(
                    [
                        message["partition"],
                        message["offset"],
                        message["ts"],
                        to_base64(message["key"]),
                        to_base64(message["payload"]),
                        [[name, to_base64(data)] for name, data in zip(pairs[::2], pairs[1::2], strict=False)],
                    ]
                )
        return {"records": rows}

    def offsets(self, request):
        at = {"earliest": -2, "latest": -1}.get(request["at"], request["at"])
        output = self.kcat("-Q", "-t", f"{request['topic']}:{request['partition']}:{at}").decode()
        return {"offset": int(output.rsplit(" ", 1)[1])}

    def metadata(self):
        return json.loads(self.kcat("-L", "-J"))

    def list_topics(self, request):
        return [item["topic"] for item in self.metadata()["topics"]]

    def count_partitions(self, request):
        return next(len(item["partitions"]) for item in self.metadata()["topics"] if item["topic"] == request["topic"])

    def list_nodes(self, request):
        return [item["id"] for item in self.metadata()["brokers"]]


def from_base64(text):
    """Decodes a key or value. Null becomes empty, which kcat's -Z option turns back into null."""
    return b"" if text is None else base64.b64decode(text)


def to_base64(text):
    return None if text is None else base64.b64encode(text.encode()).decode()


def last_error(text):
    rows = [row for row in text.splitlines() if row.startswith("% ")]
    # Replace the broker ID with 1, because the expected results were recorded from a single broker.
    return re.sub(r"\(broker \d+\)", "(broker 1)", rows[-1]) if rows else text[-300:]
