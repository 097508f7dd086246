"""Scan one resource: resolve its expected values, read it, and compare the two."""
