"""Tests the files in `deploy/monitoring` with a real Prometheus and real faults."""
