"""Finds the signal that a deploy, or a failed one, set a value.

`snapshots/origin.py` decides what that signal explains.
"""
