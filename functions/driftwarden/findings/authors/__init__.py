"""Records who made each edit, and whether its alert waits for CloudTrail.

The lookup itself is in `scan/cloudtrail/attribution/`.
"""
