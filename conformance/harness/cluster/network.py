"""The network between nodes. As root on Linux, each node gets a network namespace so that links can be blocked."""

import contextlib
import ctypes
import os
import shutil
import subprocess

from ..paths import HarnessError, run

CLONE_NEWNET = 0x40000000
TOOLS = ["ip", "nsenter", "setpriv", "unshare"]


class Unavailable(HarnessError):
    """This process cannot create network namespaces."""


class Network:
    """Runs all nodes on the loopback address. Does not support network partitions."""

    can_partition = False

    def host(self, node):
        return "127.0.0.1"

    def wrap_command(self, node, command):
        """Wraps `command` so that it runs in the network of the node with ID `node`."""
        return command


class Namespaces(Network):
    """Runs each node in a separate namespace. The harness and clients share a namespace that acts as the router.

    The namespaces are anonymous, so the kernel removes each when its last process exits, even after a harness crash.
    """

    can_partition = True

    def __init__(self):
        self.holders = {}  # node ID -> process that keeps the namespace alive while the node is down
        run("ip", "link", "set", "lo", "up")
        with open("/proc/sys/net/ipv4/ip_forward", "w") as forward:
            forward.write("1")

    def host(self, node):
        return f"10.0.{node}.2"

    def wrap_command(self, node, command):
        """Wraps `command` to run in the node's namespace, and to be killed by the kernel when the harness exits."""
        if node not in self.holders:
            self.add(node)
        return ["nsenter", f"--net=/proc/{self.holders[node].pid}/ns/net", "setpriv", "--pdeathsig", "KILL", *command]

    def add(self, node):
        # The holder exits with the harness, because its stdin is then closed.
        holder = self.holders[node] = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo made; exec cat"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        holder.stdout.readline()
        link, gateway = f"node{node}", f"10.0.{node}.1"
        run("ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", holder.pid)
        run("ip", "address", "add", f"{gateway}/24", "dev", link)
        run("ip", "link", "set", link, "up")
        for command in (
            ["link", "set", "lo", "up"],
            ["address", "add", f"{self.host(node)}/24", "dev", "eth0"],
            ["link", "set", "eth0", "up"],
            ["route", "add", "default", "via", gateway],
        ):
            run("nsenter", f"--net=/proc/{holder.pid}/ns/net", "ip", *command)

    @contextlib.contextmanager
    def block(self, links):
        """Silently drops all packets on the given (sender, receiver) links for the duration of the `with` block."""
        rules = [["iif", f"node{sender}", "to", self.host(receiver), "blackhole"] for sender, receiver in links]
        for rule in rules:
            run("ip", "rule", "add", *rule)
        yield
        for rule in rules:
            run("ip", "rule", "del", *rule)

    def close(self):
        for holder in self.holders.values():
            holder.communicate()


@contextlib.contextmanager
def namespaces():
    """Moves this thread into a new network namespace for the `with` block. Its new threads and processes follow it."""
    if missing := [tool for tool in TOOLS if not shutil.which(tool)]:
        raise Unavailable(f"network namespaces need {', '.join(missing)}")
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net") as original:
        if libc.unshare(CLONE_NEWNET) != 0:
            raise Unavailable(f"cannot create a network namespace: {os.strerror(ctypes.get_errno())}")
        try:
            with contextlib.closing(Namespaces()) as network:
                yield network
        finally:
            if libc.setns(original.fileno(), CLONE_NEWNET) != 0:
                raise HarnessError(f"cannot leave the network namespace: {os.strerror(ctypes.get_errno())}")
