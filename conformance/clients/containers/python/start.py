"""Starts a container with the Testcontainers module. harness/containers/modules.py describes the interface."""

import sys

from testcontainers.community.kafka import KafkaContainer

image, variant = sys.argv[1:]
kafka = KafkaContainer(image)
ports = []
if variant == "kraft":
    kafka.with_kraft()
elif variant == "test-mode":
    ports = [8081, 9099]
    kafka.with_envs(OTTLA_TEST_MODE="true", KAFKA_CREATE_TOPICS="declared:3", OTTLA_TEST_FAULT_PORT="9099")
with kafka.with_exposed_ports(*ports):
    urls = [f"http://{kafka.get_container_host_ip()}:{kafka.get_exposed_port(port)}" for port in ports]
    print(kafka.get_bootstrap_server(), *urls, flush=True)
    sys.stdin.read()
