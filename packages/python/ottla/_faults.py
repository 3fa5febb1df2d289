"""The client of the fault API."""

import json
import urllib.error
import urllib.request
from typing import Any


class OttlaError(Exception):
    """The cluster did not start, or a call of the fault API failed."""


class FaultApi:
    def __init__(self, url: str) -> None:
        self._url = url
        # The default opener would send requests for localhost to the proxy in `http_proxy`.
        self._opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def post(self, path: str, **fields: object) -> Any:
        body = {name: value for name, value in fields.items() if value is not None}
        return self.request("POST", path, json.dumps(body).encode())

    def request(self, method: str, path: str, body: bytes | None = None) -> Any:
        request = urllib.request.Request(self._url + path, body, {"Content-Type": "application/json"}, method=method)
        try:
            with self._opener.open(request) as response:
                return json.load(response)
        except urllib.error.HTTPError as failure:
            with failure:
                raise OttlaError(f"{json.load(failure)['error']} (HTTP {failure.code})") from None
        except OSError as error:
            raise OttlaError(f"cannot reach the fault API at {self._url}: {error}") from error


class Rule:
    """A rule in the cluster. Its methods fail once it is removed."""

    def __init__(self, api: FaultApi, rule_id: int) -> None:
        self._api = api
        self._path = f"/rules/{rule_id}"

    def hits(self) -> int:
        """Returns how often the rule has fired."""
        return int(self._api.request("GET", self._path)["hits"])

    def matches(self) -> int:
        """Returns how many requests the rule has selected."""
        return int(self._api.request("GET", self._path)["matches"])

    def wait_for_hits(self, hits: int, *, timeout_ms: int = 10_000) -> None:
        """Waits until the rule has fired this often. Raises `OttlaError` after the timeout."""
        self._api.request("GET", f"{self._path}?hits={hits}&timeout_ms={timeout_ms}")

    def remove(self) -> None:
        """Removes the rule. Its delayed and held requests continue."""
        self._api.request("DELETE", self._path)
