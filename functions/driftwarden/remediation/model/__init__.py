"""The data model of revert plans and their results, shared by the CLI and the approval gate.

For example, to set a queue's `DelaySeconds` from 9 back to 1, a `PlanContent` has one `PlannedResource` with
one `PlannedChange`. After the approval, that becomes a `RevertJob`, which ends in a `RevertResult`.
`hashes.py` and `changes.py` detect whether the queue was edited again in between.
"""
