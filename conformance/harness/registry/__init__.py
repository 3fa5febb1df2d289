"""The cluster, the clients and the schemas of the registry tests."""
