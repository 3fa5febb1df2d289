"""Tests of secured brokers and clusters with real clients (`conformance/security`)."""
