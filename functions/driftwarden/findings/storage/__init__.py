"""Stores finding histories in S3, and keeps concurrent scans from overwriting each other.

For example, a scheduled scan and a manual scan of Shop start together. `scan_lease.py` lets only one of them
run, and `store.py` saves its result with a conditional write.
"""
