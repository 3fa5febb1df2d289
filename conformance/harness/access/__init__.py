"""The `security/*` cases: authorization, SASL and their admin APIs, on a broker that requires a login."""
