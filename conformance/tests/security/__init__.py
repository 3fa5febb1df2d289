"""TLS, SASL, ACLs and quotas with real clients, and in clusters under load."""
