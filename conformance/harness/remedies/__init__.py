"""Provokes problems on real nodes, and follows the remedies that Ottla prints."""
