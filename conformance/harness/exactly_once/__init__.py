"""Checks that transactional applications write each output exactly once, even when processes are killed."""
