"""The damage test: corrupts files of a stopped cluster, restarts it, and classifies the outcome."""
