"""Derives events from a history, and writes the event log.

`outbox.py` queues each event (`event.py`) in the history, and `objects.py` stores it.
`description.py` words the events, and `recent.py` loads the newest.
"""
