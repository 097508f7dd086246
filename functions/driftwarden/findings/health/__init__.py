"""Tracks when a stack was scanned, and what its scans no longer compare."""
