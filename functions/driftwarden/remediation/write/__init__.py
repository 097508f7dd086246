"""Turn reverted property values into AWS API requests. Send the requests, or only record them in a dry run.

Planning and applying use the same code, so that a plan shows the requests that will be sent. For example, a
queue's `DelaySeconds` must go from 9 back to 1. `desired.py` computes the queue's properties after the
revert, and `writes.py` builds `SetQueueAttributes` from the writes that the resource type declares.
`sender.py` validates that request during planning, and sends it after approval.
"""
