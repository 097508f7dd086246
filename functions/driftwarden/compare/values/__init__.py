"""Decides whether two forms of a value are equivalent.

Start at `equivalence.py`.
"""
