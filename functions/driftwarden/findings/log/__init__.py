"""The event log: an append-only audit trail in S3 of what happened to each finding.

A finding history forgets closed findings after 30 days, but an auditor may ask much later. For example, the
log says that Alice opened a port on March 2, and that Bob approved its revert an hour later.

`outbox.py` queues each event (`event.py`) in the history, and `objects.py` stores it. `recent.py` and
`period.py` load events, `timelines.py` groups them by edit, and `description.py` puts them into words.
"""
