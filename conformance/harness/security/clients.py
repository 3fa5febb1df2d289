"""The clients under test, behind one interface. Each instance has one login and one log file."""

import base64
import subprocess

from .. import agents, brokers
from ..brokers import ENVIRONMENT
from ..paths import write_properties

# For each client, regular expressions for a failed SASL login and for TOPIC_AUTHORIZATION_FAILED.
ERRORS = {
    "java": ("SaslAuthenticationException", "TopicAuthorizationException"),
    "confluent-kafka": ("_AUTHENTICATION", "TOPIC_AUTHORIZATION_FAILED"),
    "franz-go": ("SASL_AUTHENTICATION_FAILED|invalid_token|unexpected data in oauth", "TOPIC_AUTHORIZATION_FAILED"),
    "sarama": ("SASL Authentication failed", "kafka error 29"),
    "kafkajs": ("KafkaJSSASLAuthenticationError", "TOPIC_AUTHORIZATION_FAILED"),
    "ottla": ("exit code 6:", "exit code 7:"),
}
NAMES = list(ERRORS)


class ClientError(Exception):
    """A client reported an error."""


def start(client, bootstrap, login, log):
    return Commands(bootstrap, login, log) if client == "ottla" else AgentClient(client, bootstrap, login, log)


class AgentClient:
    def __init__(self, client, bootstrap, login, log):
        self.client = client
        variables = [f"{name}={value}" for name, value in login.environment(client).items()]
        self.agent = agents.Agent(client, ["env", *variables, *agents.command(client, bootstrap)], log)

    def request(self, op, **message):
        response = self.agent.request(op=op, **message)
        if "error" in response:
            raise ClientError(f"{op}: {response['error']}")
        return response["ok"]

    def authenticate(self):
        self.request("authenticate" if self.client in ("confluent-kafka", "sarama") else "list_topics")

    def produce(self, topic, values):
        """Writes to partition 0, and waits for the acks."""
        rows = [[0, None, base64.b64encode(value.encode()).decode(), [], None] for value in values]
        self.request("produce", topic=topic, acks="all", codec="none", idempotent=True, records=rows)

    def stream(self, topic, values):
        """Like `produce`, but always with the same producer. It may return before the acks arrive."""
        self.produce(topic, values)

    def join(self, topic, group):
        settings = {"protocol": "classic", "strategy": "range", "instance": None, "reset": "earliest"}
        timeouts = {"session_timeout_ms": 30_000, "heartbeat_interval_ms": 500}
        self.request("join", member="member", group=group, topics=[topic], **settings, **timeouts)

    def poll(self):
        """Returns the values that the group member has read since the last call."""
        view = self.request("view", member="member")
        if view["error"]:
            raise ClientError(f"consume: {view['error']}")
        return [value for _, _, _, value in view["records"]]

    def commit_and_leave(self):
        self.request("commit", member="member")
        self.request("leave", member="member")

    def close(self):
        self.agent.close()


class Commands:
    """Ottla's command line. `consume` gets the properties with -X, and the other commands with --config."""

    def __init__(self, bootstrap, login, log):
        properties = login.java()
        self.with_file = ["-b", bootstrap, "--config", write_properties(log.with_suffix(".properties"), properties)]
        self.with_flags = ["-b", bootstrap, *(part for k, v in properties.items() for part in ("-X", f"{k}={v}"))]
        self.log, self.output, self.read_count = log, log.with_suffix(".out"), 0
        self.processes = {}  # command name -> process that runs in the background

    def run(self, *arguments):
        command = [brokers.ottla_binary(), *arguments, *self.with_file]
        try:
            process = subprocess.run(
                command, input="", capture_output=True, text=True, timeout=agents.RESPONSE_TIMEOUT, env=ENVIRONMENT
            )
        except subprocess.TimeoutExpired as error:
            raise agents.AgentDied(str(error)) from None
        if process.returncode:
            raise ClientError(f"{arguments[0]}: exit code {process.returncode}: {process.stderr.strip()}")

    def spawn(self, name, *arguments, **streams):
        with open(self.log, "ab") as log:
            # A command that keeps running checks the cluster once, over connections that it then closes. The long
            # timeout postpones that check, so that a closed connection always means a failed re-authentication.
            command = [brokers.ottla_binary(), name, *arguments, "--timeout", "1h"]
            self.processes[name] = subprocess.Popen(command, stderr=log, env=ENVIRONMENT, **streams)

    def check_running(self):
        for name, process in self.processes.items():
            if process.poll() is not None:
                raise ClientError(f"{name}: exit code {process.returncode}: {self.log.read_text()[-1000:]}")

    def authenticate(self):
        self.run("topic", "list", "--timeout", "10s")

    def produce(self, topic, values):
        self.run("produce", topic, *values)

    def stream(self, topic, values):
        if "produce" not in self.processes:
            self.spawn("produce", topic, *self.with_file, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0)
        self.check_running()
        self.processes["produce"].stdin.write("".join(f"{value}\n" for value in values).encode())

    def join(self, topic, group):
        with open(self.output, "wb") as output:
            self.spawn("consume", topic, "--group", group, *self.with_flags, stdin=subprocess.DEVNULL, stdout=output)

    def poll(self):
        self.check_running()
        values = self.output.read_text().split("\n")[self.read_count : -1]
        self.read_count += len(values)
        return values

    def commit_and_leave(self):
        """Stops `consume`, which then commits what it has printed."""
        self.processes["consume"].terminate()
        try:
            self.processes["consume"].wait(agents.RESPONSE_TIMEOUT)
        except subprocess.TimeoutExpired as error:
            raise agents.AgentDied(str(error)) from None

    def close(self):
        for process in self.processes.values():
            process.kill()
            process.wait()
