"""Tracks findings and problems across scans, and stores them. It sends nothing.

Each stack has one `FindingHistory` (`model/history.py`) of `TrackedFinding` objects (`model/finding.py`).
Start reading at `apply_scan` in `lifecycle.py`, which calls most other modules. `storage/store.py` saves the
result in S3.
"""
