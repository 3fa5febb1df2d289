"""Three Ottla nodes, each with a registry port that stays the same across restarts."""

import http.client
import json

from ..paths import HarnessError, free_port, wait_until
from ..replicated import ReplicatedBroker


class RegistryCluster(ReplicatedBroker):
    def __init__(self, run_dir):
        super().__init__(run_dir, 3)
        self.registries = {node.number: f"127.0.0.1:{free_port()}" for node in self.nodes}
        for node in self.nodes:
            node.configure(node.properties | {"ottla.registry.listener": self.registries[node.number]})

    def start(self):
        super().start()
        wait_until(self.registries_respond, "some registries do not respond")

    def registries_respond(self):
        try:
            return all(self.get(number, "/") == {} for number in self.registries)
        except OSError:
            return False

    def get(self, number, path):
        """Returns the JSON response of node `number`'s registry. Raises HarnessError unless the status is 200."""
        connection = http.client.HTTPConnection(self.registries[number], timeout=30)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            body = response.read().decode()
        finally:
            connection.close()
        if response.status != 200:
            raise HarnessError(f"node {number} responded to GET {path} with status {response.status}: {body}")
        return json.loads(body)
