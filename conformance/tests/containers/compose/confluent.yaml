# A typical file for confluentinc/cp-kafka, with an init container. Docker creates ./data, so root owns it.
services:
  broker:
    image: ${KAFKA_IMAGE}
    hostname: broker
    ports: ["9092:9092"]
    environment:
      CLUSTER_ID: MkU3OEVBNTcwNTJENDM2Qk
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker:29093
      KAFKA_LISTENERS: PLAINTEXT://broker:29092,CONTROLLER://broker:29093,PLAINTEXT_HOST://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_JMX_PORT: 9101
      KAFKA_JMX_HOSTNAME: localhost
    volumes: ["./data:/var/lib/kafka/data"]
    healthcheck:
      test: [CMD, kafka-topics, --bootstrap-server, "broker:29092", --list]
      interval: 5s
      timeout: 10s
      retries: 10

  init:
    image: ${KAFKA_IMAGE}
    depends_on: [broker]
    user: root
    entrypoint: [/bin/bash, -ec]
    command:
      - |
        cub kafka-ready -b broker:29092 1 60
        kafka-topics --bootstrap-server broker:29092 --create --if-not-exists --topic orders --partitions 3 \
          --replication-factor 1

  # Stands for an application that needs the topic.
  application:
    image: ${KAFKA_IMAGE}
    depends_on:
      broker: { condition: service_healthy }
      init: { condition: service_completed_successfully }
    command: [bash, -c, "trap 'exit 0' TERM; sleep 1d & wait"]
    healthcheck: { disable: true }
