"""The workloads. Each takes a started broker and a duration, and returns the metrics of one round."""
