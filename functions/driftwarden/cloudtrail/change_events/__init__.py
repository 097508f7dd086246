"""Maps CloudTrail write events to the resources of watched stacks.

1. A scan stores the hashed names of its stack's resources (`resource_index.py`).
2. The change watcher looks for those names in each event (`matching.py`), and starts a scan of the matches.
3. A scan that cannot run yet goes back to the queue with a delay (`queue.py`).
"""
