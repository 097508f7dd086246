"""Responses to findings, for the commands and the UI.

A `propose_` function writes nothing and returns a `Proposal`. Its caller shows that, asks, and calls `apply`.
Nothing here prompts or needs click's context. Messages go to the session's output.
"""
