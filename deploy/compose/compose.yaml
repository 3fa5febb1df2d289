# Three nodes on one machine, without authentication or encryption. Build the image first; see
# `ottla docs operate/compose`.
#
# Programs on the host connect to localhost:19091, and other services in this file connect to ottla-1:9092.
name: ottla

x-node: &node
  image: ${OTTLA_IMAGE:-localhost/ottla}
  command: [start]
  restart: unless-stopped
  # A graceful shutdown may take 80 s.
  stop_grace_period: 2m
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Healthy means that the node serves clients. To check that its replicas are in sync too, request /readyz.
  healthcheck:
    test: [CMD, ottla, cluster, info, --bootstrap, "localhost:9092", --timeout, 8s]
    interval: 10s
    timeout: 10s
    start_period: 5m

x-settings: &settings
  # A cluster that is restored from a backup has another id.
  OTTLA_CLUSTER_ID: ${OTTLA_CLUSTER_ID:-b3R0bGEtY29tcG9zZS0wMQ}
  OTTLA_PROCESS_ROLES: broker,controller
  OTTLA_CONTROLLER_QUORUM_VOTERS: 1@ottla-1:9093,2@ottla-2:9093,3@ottla-3:9093
  OTTLA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:9094
  OTTLA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  OTTLA_INTER_BROKER_LISTENER_NAME: INTERNAL
  OTTLA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  OTTLA_HTTP_LISTENER: ":9080"
  # Allow anonymous writes: anyone who can reach the console can already reach the unsecured Kafka ports.
  OTTLA_CONSOLE_ANONYMOUS_ACCESS: write

services:
  ottla-1:
    <<: *node
    environment:
      <<: *settings
      OTTLA_NODE_ID: "1"
      OTTLA_ADVERTISED_LISTENERS: INTERNAL://ottla-1:9092,CONTROLLER://ottla-1:9093,HOST://localhost:19091
    ports: ["127.0.0.1:19091:9094", "127.0.0.1:19081:9080", "127.0.0.1:18081:8081"]
    volumes: ["ottla-1:/var/lib/ottla"]

  ottla-2:
    <<: *node
    environment:
      <<: *settings
      OTTLA_NODE_ID: "2"
      OTTLA_ADVERTISED_LISTENERS: INTERNAL://ottla-2:9092,CONTROLLER://ottla-2:9093,HOST://localhost:19092
    ports: ["127.0.0.1:19092:9094", "127.0.0.1:19082:9080", "127.0.0.1:18082:8081"]
    volumes: ["ottla-2:/var/lib/ottla"]

  ottla-3:
    <<: *node
    environment:
      <<: *settings
      OTTLA_NODE_ID: "3"
      OTTLA_ADVERTISED_LISTENERS: INTERNAL://ottla-3:9092,CONTROLLER://ottla-3:9093,HOST://localhost:19093
    ports: ["127.0.0.1:19093:9094", "127.0.0.1:19083:9080", "127.0.0.1:18083:8081"]
    volumes: ["ottla-3:/var/lib/ottla"]

  # `docker compose run --rm apply` makes the cluster match cluster.yaml. Further arguments go to `ottla apply`.
  apply:
    profiles: [tools]
    image: ${OTTLA_IMAGE:-localhost/ottla}
    entrypoint: [ottla, apply, /etc/ottla/apply/cluster.yaml, --bootstrap, "ottla-1:9092,ottla-2:9092,ottla-3:9092"]
    command: []
    depends_on:
      ottla-1: {condition: service_healthy}
      ottla-2: {condition: service_healthy}
      ottla-3: {condition: service_healthy}
    read_only: true
    cap_drop: [ALL]
    volumes: [".:/etc/ottla/apply:ro"]

volumes:
  ottla-1:
  ottla-2:
  ottla-3:
