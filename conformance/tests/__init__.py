"""The conformance tests. `harness` has the nodes, clients and workloads that they use."""
