"""Prometheus, the nodes that it scrapes, and the faults that must fire alerts."""
