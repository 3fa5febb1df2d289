"""The cluster and the mixed groups on which Ottla's client library and commands are tested."""
