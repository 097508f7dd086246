"""Stores histories and scan leases in S3."""
