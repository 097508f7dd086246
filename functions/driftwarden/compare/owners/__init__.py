"""Finds the live values and children that another stack or a controller sets.

Start at `ownership.py` for values, and at `children.py` for children.
"""
