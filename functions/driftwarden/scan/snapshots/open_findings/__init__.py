"""Decides whether the findings of earlier scans are still open.

`checker.py` finds each finding's resource. If the comparison no longer reports the finding,
`decision.py` runs these steps:

1. Hash the sources of its expected value, to see whether a deploy changed them (`expectations.py`).
2. Find its live value, and whether that changed (`live_values.py`).
3. Check that the comparison had a known value to compare with (`proofs.py`).
4. If so, name how the finding ended. Otherwise it usually stays open.

`evidence_builder.py` then gives each open finding what the next scan needs for these steps.
"""
