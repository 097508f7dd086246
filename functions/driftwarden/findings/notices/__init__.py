"""Tracks notices: one-off events other than drift that subscribers should hear of.

For example, someone adds an ignore rule, or a stack is deleted. Start at `pending.py`, which makes sure that
each notice is sent once.
"""
