"""Build a revert plan from the result of a scan, without changing anything in AWS.

For example, a scan finds that a queue's `DelaySeconds` is 9 instead of 1, and that a tag was added.
`planner.py` is the entry point. It plans the change of `DelaySeconds` with `step.py`, and the tag's removal
with `removal.py`. If only some findings were requested, `partners.py` adds those that belong to the same
edit, and `coverage.py` warns of the drift that stays.
"""
