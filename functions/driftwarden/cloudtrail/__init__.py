"""Read CloudTrail events, to find which resources changed and who changed them.

`event_sources.py` knows which service and region log the writes to a resource type, and `event_history.py`
searches for those writes, which `record_cache.py` keeps. The events have three uses:

- Between scheduled scans, `change_events/` finds the resources that an event from EventBridge names.
- At the start of a fleet's run, `marks.py` tells which services had writes, and must be read again.
- `attribution/` finds the author of each finding.
"""
