"""Records who made each edit, and decides whether its alert waits for CloudTrail.

For example, a scan finds a new timeout one minute after the edit, before CloudTrail has the API call. The
author is stored as pending, and the next scan looks it up again. The lookup itself is in
`cloudtrail/attribution/`.
"""
