"""Nine clients with their default settings, on a cluster with its default settings."""
