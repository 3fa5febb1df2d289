"""The package's exception."""


class OttlaError(Exception):
    """The cluster did not start, or a call of the fault API failed."""
