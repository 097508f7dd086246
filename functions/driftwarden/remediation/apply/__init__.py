"""Carry out an approved revert plan, and verify that AWS has the expected values afterwards.

Time passes between planning and approval, so nothing is sent on the strength of the plan alone. For example,
Alice approves a plan that sets a queue's `DelaySeconds` from 9 back to 1. `revert.py` locks the stack,
`resource.py` reads the queue again, and `replanning.py` checks that the plan still fits. `writer.py` then
sends the update and polls until AWS returns 1. If Bob has set the value to 5 in the meantime, nothing is
sent.
"""
