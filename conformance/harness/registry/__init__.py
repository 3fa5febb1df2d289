"""Tests of the schema registry with real serializers (`conformance/registry`)."""
