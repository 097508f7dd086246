"""Records who made each edit, and whether its alert waits for CloudTrail.

The lookup itself is in `cloudtrail/attribution/`.
"""
