# `docker compose run --rm apply` makes the cluster match this file. See `ottla docs operate/apply`.
topics:
  - name: orders
    partitions: 6
    configs:
      retention.ms: 30d
