"""Runs kafka-acls and kafka-configs against the secured broker, inside the Java agent."""

import re
import shlex

from .. import tools
from ..security.logins import password_of
from .broker import ADMIN, SCRAM_MODULE, login_module

CLASSES = {**tools.CLASSES, "kafka-acls": tools.TOOLS_PACKAGE + "AclCommand"}


def run(s, command, user=ADMIN, mechanism="PLAIN"):
    """Runs a command line as `user`. Traces its exit status, its sorted output and the exception, if any."""
    name, *arguments = shlex.split(command)
    jaas = login_module(user) if mechanism == "PLAIN" else login_module(user, SCRAM_MODULE)
    config = s.broker.dir / "client.properties"
    config.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config={jaas}\n")
    arguments += ["--bootstrap-server", s.broker.bootstrap, "--command-config", str(config)]
    result = s.agent.request(op="tool", **{"class": CLASSES[name]}, arguments=arguments)["ok"]
    s.broker.await_metadata()
    if result["status"]:
        errors = re.findall(r"kafka\.common\.errors\.(\w+)", result["out"] + result["err"])
        s.note(f"{command} (as {user})", f"status {result['status']} {' '.join(errors[:1])}".strip())
        return
    s.note(f"{command} (as {user})", "status 0")
    rows = (re.sub(r"(?<= are ).*", sort_items, row.strip()) for row in result["out"].splitlines())
    s.trace += sorted(f"    {row}" for row in rows if row)


def sort_items(match):
    return ", ".join(sorted(match[0].split(", ")))


def acls(s):
    for arguments in (
        "--add --allow-principal User:tool --producer --topic tool.a --transactional-id tool.txn --idempotent",
        "--add --allow-principal User:tool --consumer --topic tool. --group tool. --resource-pattern-type prefixed",
        "--add --deny-principal User:tool --deny-host 192.0.2.1 --operation All --topic tool.a",
        "--add --deny-principal User:tool --deny-host 192.0.2.1 --operation All --topic tool.a",
        "--list --principal User:tool",
        "--list --principal User:tool --topic tool.a --resource-pattern-type match",
        "--remove --force --allow-principal User:tool --operation Write --topic tool.a",
        "--list --topic tool.a",
        "--remove --force --topic tool.a",
        "--list --topic tool.a",
    ):
        run(s, f"kafka-acls {arguments}")
    run(s, "kafka-acls --list", "stranger")
    run(s, "kafka-acls --add --allow-principal User:stranger --operation All --cluster", "stranger")


def scram_users(s):
    user, password = "kafka-configs --entity-type users --entity-name dave", password_of("dave")
    run(s, f"{user} --alter --add-config SCRAM-SHA-256=[iterations=8192,password={password}]")
    run(s, f"{user} --alter --add-config SCRAM-SHA-512=[password={password}]")
    run(s, f"{user} --alter --add-config SCRAM-SHA-512=[iterations=100,password={password}]")
    run(s, f"{user} --describe")
    run(s, "kafka-topics --list", "dave", "SCRAM-SHA-256")
    run(s, f"{user} --describe", "dave", "SCRAM-SHA-512")
    run(s, f"{user} --alter --delete-config SCRAM-SHA-256")
    run(s, f"{user} --alter --delete-config SCRAM-SHA-256")
    run(s, "kafka-topics --list", "dave", "SCRAM-SHA-256")
    run(s, f"{user} --describe")


def quotas(s):
    for entity, values in {
        "--user erin": "producer_byte_rate=1024,request_percentage=12.5,controller_mutation_rate=3",
        "--user erin --client app": "consumer_byte_rate=2048",
        "--user-defaults --client app": "consumer_byte_rate=4096",
        "--client app": "producer_byte_rate=512",
        "--client-defaults": "producer_byte_rate=1000000000",
        "--ip 192.0.2.7": "connection_creation_rate=10",
        "--ip-defaults": "connection_creation_rate=100000",
    }.items():
        run(s, f"kafka-configs {entity} --alter --add-config {values}")
        run(s, f"kafka-configs {entity} --describe")
        run(s, f"kafka-configs {entity} --alter --delete-config {re.sub('=[^,]*', '', values)}")
    run(s, "kafka-configs --entity-type ips --describe")
    run(s, "kafka-configs --user erin --alter --add-config producer_byte_rate=-1")
    run(s, "kafka-configs --user erin --alter --add-config producer_byte_rate=1", "stranger")


CASES = {"kafka-acls": acls, "kafka-configs-scram": scram_users, "kafka-configs-quotas": quotas}
