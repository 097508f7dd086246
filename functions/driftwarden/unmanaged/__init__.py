"""Finds and rates the resources that belong to no stack.

1. A fleet's run notes when event history shows creations (`creations.py`).
2. The next run adds those times to the region's `Watchlist`, and requests a scan of the placeholder stack.
3. The scanner reads the creations, and drops what a stack owns (`intake.py`, `ownership.py`).
4. It scans the rest as if a template declared only their ids (`rating.py`, `attachments.py`,
   `service_accounts.py`, `authors.py`).

A stack can build a resource's name from a secret. No name is therefore stored before step 3.
"""
