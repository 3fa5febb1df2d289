"""The data that benchmarks send to a broker."""
