"""Responses to findings, for the commands, the UI and the `respond` state machine.

A `propose_` function writes nothing and returns a `Proposal`. Its caller shows that, asks, and calls `apply`.
Each interface supplies a `ResponseSession`, which says who responds and where the response is stored.

Start with `accept.py` or `ignore.py`. `choices.py` decides which responses a page offers for an edit.
"""
