"""Secured brokers and clusters, with their certificates, logins and clients."""
