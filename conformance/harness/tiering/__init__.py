"""Object stores, and the clusters and workloads that use them."""
