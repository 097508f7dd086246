"""Tracks news other than drift, such as a new rule.

Start at `pending.py`, which makes sure that each notice is sent once.
"""
