"""Finds the evidence that a deploy, or a failed one, set a value.

`snapshots/origin.py` decides what that evidence explains.
"""
