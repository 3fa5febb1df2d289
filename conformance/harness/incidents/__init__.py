"""Random pairs of faults and operator commands, after which the advice of the health check must restore a cluster."""
