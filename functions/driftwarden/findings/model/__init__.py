"""Defines the data that Driftwarden keeps in S3 between scans.

For example, a stack's `FindingHistory` (`history.py`) has a `TrackedFinding` (`finding.py`) for a queue's
changed timeout, and a `SentLog` (`sent.py`) that says that it has alerted. Field names become JSON keys, and
unknown keys are ignored, so renaming a field silently loses stored data.
"""
