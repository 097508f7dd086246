"""Tracks findings and problems across scans, and stores them. It sends nothing.

Each stack has one `FindingHistory` (`history.py`) of `TrackedFinding` objects (`model.py`). Start reading at
`apply_scan` in `lifecycle.py`, which calls most other modules. `store.py` saves the result in S3.
"""
