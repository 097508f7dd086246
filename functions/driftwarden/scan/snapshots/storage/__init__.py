"""Defines the stored snapshot, and reads and writes it together with its HMAC key.

Each stack has one JSON object in the reports bucket, and a backup. For example, it has a queue's undeclared
timeout in plain text, but a password only as a keyed hash. Start at `document.py`, which defines the format.
"""
